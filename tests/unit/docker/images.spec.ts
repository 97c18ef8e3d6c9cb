import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { baseImages } from '../../../infra/docker/base-images.ts';
import { StandIns } from '../../framework/stand-ins.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const DOCKERFILE = join(ROOT, 'infra', 'docker', 'Dockerfile');
const dockerfile = readFileSync(DOCKERFILE, 'utf8');
const workflow = readFileSync(join(ROOT, '.github', 'workflows', 'images.yml'), 'utf8');

it('the workflow builds on every base image by its digest', () => {
  const digest = `sha256:${'0'.repeat(64)}`;
  using standIns = new StandIns({ docker: `echo ${digest}` });
  const images = [...baseImages(dockerfile)];
  expect(standIns.run('infra/docker/base-images.ts', [])).toMatchObject({
    status: 0,
    stdout: images.map(([name, image]) => `${name}=${image}@${digest}\n`).join(''),
  });
  for (const [name] of images) expect(workflow).toContain(`${name}=\${{ steps.base.outputs.${name} }}`);
});

it('kind gets every image that the workflow publishes', () => {
  using standIns = new StandIns({ docker: 'test -f "$3"', kind: '' });
  const targets = /target: \[(.+)\]/.exec(workflow)?.[1]?.split(', ') ?? [];
  for (const target of targets) expect(dockerfile).toContain(` AS ${target}\n`);
  expect(standIns.run('infra/docker/load-into-kind.ts', ['test'])).toMatchObject({
    status: 0,
    calls: targets.flatMap((target) => [
      `docker build --file infra/docker/Dockerfile --target ${target} --tag holdfast/${target}:ci .`,
      `kind load docker-image --name test holdfast/${target}:ci`,
    ]),
  });
});
