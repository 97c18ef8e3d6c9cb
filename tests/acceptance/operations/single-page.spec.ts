import { afterAll, beforeAll, it } from 'vitest';
import { PageSession } from '../../framework/page-session.ts';

const session = new PageSession('single.md');
beforeAll(() => session.prepare());
afterAll(() => session.remove());

it('prints the output of the page', () => session.check());
