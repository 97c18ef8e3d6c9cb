/** Preloaded by a server with a shifted clock. Its header `Date` would have the real time, which the AWS SDK then uses in signatures. */
import { subscribe } from 'node:diagnostics_channel';
import type { ServerResponse } from 'node:http';

subscribe('http.server.request.start', (message) => {
  (message as { response: ServerResponse }).response.sendDate = false;
});
