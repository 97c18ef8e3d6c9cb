import { afterAll, beforeAll, it } from 'vitest';
import { PAGE_MS_MAX, PageSession } from '../../framework/page-session.ts';

const session = new PageSession('growing.md');
beforeAll(() => session.prepare(), PAGE_MS_MAX);
afterAll(() => session.remove());

it('prints the output of the page', { timeout: PAGE_MS_MAX }, () => session.check());
