import { readSettings, runApp } from '@holdfast/service';
import { settingsSchema } from './settings.ts';
import { startAdmin } from './start-admin.ts';

await runApp(
  'admin',
  (environment) => readSettings(settingsSchema, environment),
  (settings, log) => startAdmin(settings, log),
);
