import { variableName } from '@holdfast/service';
import { z } from 'zod';
import { settingsSchema as admin } from '../../apps/admin/src/settings.ts';
import { podOnlySettings } from '../../apps/data-node/src/pod/pod-settings.ts';
import { settingsSchema as dataNode } from '../../apps/data-node/src/settings.ts';
import { settingsSchema as gateway } from '../../apps/gateway/src/settings.ts';

const HEAD = `# Settings

<!-- Generated from the schemas of the apps by: UPDATE=1 npx vitest run tests/unit/tools/settings-page.spec.ts -->

Each process reads a setting from the first of these sources:

1. the environment variable;
2. for secrets, the file named by the variable with the suffix \`_FILE\`;
3. the JSON file named by \`HOLDFAST_CONFIG\` (\`httpPort\` for \`HOLDFAST_HTTP_PORT\`);
4. the default.

A process reads the files of certificates, tokens, the root key and the grants of client certificates again every ten seconds, and after SIGHUP ([rotation](operations/rotation.md)).

A process with invalid settings lists all of them and exits. \`npm start\` has [its own variables](getting-started.md#settings-of-npm-start) and sets these for its processes.

If you run a server with \`node\` yourself, pass the following heap options ([ADR 0064](adr/0064-bundles-and-packages.md)). A data node also takes \`--max-semi-space-size=16 --no-allocation-site-pretenuring\`.

\`\`\`
node --expose-gc --initial-old-space-size=512 apps/gateway/dist/main.js
\`\`\`
`;

const POD = `\`holdfast pod\` is a data node in a pod of a StatefulSet ([Kubernetes](operations/kubernetes.md)). It finds its id and the members by itself, so it has
these settings in place of \`HOLDFAST_NODE_ID\`, \`HOLDFAST_ADDRESS\`, \`HOLDFAST_MEMBERS\` and \`HOLDFAST_JOIN\`. The others are those of a data node.
`;

interface Section {
  readonly title: string;
  readonly schema: z.ZodObject;
  readonly introduction?: readonly string[];
}

/** All settings of all processes. */
export const SETTING_SECTIONS: readonly Section[] = [
  { title: 'Gateway', schema: gateway },
  { title: 'Data node', schema: dataNode },
  { title: 'Data node in a pod', schema: z.object(podOnlySettings), introduction: [POD] },
  { title: 'Admin', schema: admin },
];

/** `docs/settings.md`: every setting of every app, as its schema has it. One that several apps share is listed once. */
export function settingsPage(): string {
  const [ofGateway, ofNode, ofAdmin] = [gateway, dataNode, admin].map((schema) => new Set(toRows(schema)));
  const ofBoth = ofGateway.intersection(ofAdmin);
  const ofAll = ofBoth.intersection(ofNode);
  return [
    HEAD,
    ...section('All processes', [...ofAll]),
    ...section('Gateway and admin', [...ofBoth.difference(ofAll)]),
    ...SETTING_SECTIONS.flatMap(({ title, schema, introduction }) => {
      const shared = schema === gateway || schema === admin ? ofBoth : ofAll;
      return section(title, [...new Set(toRows(schema)).difference(shared)], introduction);
    }),
  ].join('\n');
}

function toRows({ shape }: z.ZodObject): string[] {
  return Object.entries(shape).map(([key, field]) => {
    const name = variableName(key);
    const description = (field as z.ZodType).description ?? '';
    const fileHint = new RegExp(` (Read it from a file|Usually set) with ${name}_FILE\\.`);
    const names = fileHint.test(description) ? `\`${name}\`, \`${name}_FILE\`` : `\`${name}\``;
    return `| ${names} | ${formatDefault(field as z.ZodType)} | ${description.replace(fileHint, '')} |`;
  });
}

function section(title: string, rows: readonly string[], introduction: readonly string[] = []): string[] {
  return [
    `## ${title}`,
    '',
    ...introduction,
    '| variable | default | description |',
    '| --- | --- | --- |',
    ...rows,
    '',
  ];
}

export function formatDefault(field: z.ZodType): string {
  const { success, data } = field.safeParse(undefined);
  if (!success) return 'required';
  if (data === undefined) return 'none';
  return `\`${formatValue(data)}\``;
}

function formatValue(value: unknown): string {
  if (Array.isArray(value)) return value.map((item: unknown) => formatValue(item)).join(',');
  if (typeof value === 'object' && value !== null && 'id' in value && 'value' in value) {
    return `${String(value.id)}=${String(value.value)}`;
  }
  return String(value);
}
