export { HoldfastHealth, type HoldfastHealthResult } from './holdfast-health.ts';
export {
  HoldfastModule,
  type HoldfastModuleAsyncOptions,
  type HoldfastModuleOptions,
  InjectKeyspace,
} from './holdfast-module.ts';
export {
  HoldfastThrottlerStorage,
  type HoldfastThrottlerOptions,
  type ThrottlerRecord,
} from './holdfast-throttler-storage.ts';
