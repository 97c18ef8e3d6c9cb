/** Injection tokens that `CoreModule` exports to the protocols. Classes are their own tokens. */
export const ACCESS_KEYS = Symbol('AccessKeys');
export const AUTHENTICATOR = Symbol('Authenticator');
export const CLOCK = Symbol('Clock');
export const CURSOR_SECRET = Symbol('CursorSecret');
export const METRIC_SOURCES = Symbol('MetricSources');
