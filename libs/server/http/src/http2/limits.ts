/** The limits of HTTP/2. Unless a name says otherwise, they hold for all connections of a gateway together. */

/** Streams with a valid token. One principal gets at most half of them; further ones are reset with `REFUSED_STREAM`. */
export const HTTP2_STREAMS_MAX = 20_000;
/** Concurrent streams of one connection that has presented a valid token. Clients queue further requests. */
export const HTTP2_CONNECTION_STREAMS_MAX = 1000;
/**
 * Concurrent streams of one connection before that.
 *
 * Clients assume this many until they know the limit.
 */
export const HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX = 100;
/** Connections that have not presented a valid token yet. Beyond that, the oldest one is closed. */
export const HTTP2_UNAUTHENTICATED_CONNECTIONS_MAX = 256;
/** Streams whose token is missing or invalid. Beyond that, the oldest one is ended. */
export const HTTP2_UNAUTHENTICATED_STREAMS_MAX = 256;
/** Streams whose token is missing or invalid that are answered in one turn of the event loop. */
export const HTTP2_UNAUTHENTICATED_STREAMS_PER_TURN_MAX = 8;
/** Streams with a valid token that are passed to the routes in one turn of the event loop. Principals take turns. */
export const HTTP2_ROUTED_STREAMS_PER_TURN_MAX = 16;
/** Lifetime of a stream without a valid token, in milliseconds. */
export const HTTP2_UNAUTHENTICATED_STREAM_MS_MAX = 10_000;
/** Largest body without a valid token that a public route can read, in bytes. Its length must be declared. */
export const HTTP2_PUBLIC_BODY_BYTES_MAX: number = 16 * 1024;
/** Bytes that streams can buffer while their token is looked up. Beyond that, the oldest one is ended. */
export const HTTP2_UNAUTHENTICATED_BYTES_MAX: number = 32 * 1024 * 1024;
/** Time in which a client must accept the next 64 KiB of a response, in milliseconds. */
export const HTTP2_READER_MS_MAX = 20_000;
