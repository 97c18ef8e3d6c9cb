import type { ClientOptions } from '../api/client.ts';
import type { TlsIdentity } from './platform.ts';

/** Like {@link ClientOptions}, without the parts that the platform provides. The target has priority over `seeds`. */
export interface ConnectOptions extends Partial<Omit<ClientOptions, 'seeds'>> {
  /**
   * Certificate, key and authority for nodes with TLS, in PEM. The certificates of the nodes must name their hosts or
   * addresses. Only for `holdfast://`: over HTTPS, the authorities of Node.js apply.
   */
  readonly tls?: TlsIdentity | undefined;
}
