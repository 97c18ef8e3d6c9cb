import { readSettings, runApp } from '@holdfast/service';
import { settingsSchema } from './settings.ts';
import { startGateway } from './start-gateway.ts';

await runApp('gateway', (environment) => readSettings(settingsSchema, environment), startGateway);
