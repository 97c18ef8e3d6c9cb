import { launch } from '@holdfast/service/launch';

await launch(() => import('./run.ts'));
