import { runApp } from '@holdfast/service';
import { readSingleSettings } from './settings.ts';
import { startSingle } from './start-single.ts';

await runApp('single', (environment) => readSingleSettings(process.cwd(), environment), startSingle);
