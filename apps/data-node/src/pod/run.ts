import { readSettings, runApp } from '@holdfast/service';
import { podSettingsSchema } from './pod-settings.ts';
import { startPod } from './start-pod.ts';

await runApp('data-node', (environment) => readSettings(podSettingsSchema, environment), startPod);
