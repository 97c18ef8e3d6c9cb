import { EtcdDriver } from './etcd-driver.ts';
import type { Driver } from './driver.ts';
import { HoldfastDriver } from './holdfast-driver.ts';
import { HoldfastHttpDriver } from './http-driver.ts';
import type { Keys } from './keys.ts';
import type { LoadTarget } from './protocol.ts';
import { RedisDriver } from './redis-driver.ts';

export function makeDriver(target: LoadTarget, keys: Keys): Driver {
  switch (target.kind) {
    case 'holdfast':
      return new HoldfastDriver(target, keys);
    case 'holdfast-http':
      return new HoldfastHttpDriver(target.address, keys, target.hasKeys === true);
    case 'etcd':
      return new EtcdDriver(target.addresses, target.connections, keys);
    case 'redis':
      return new RedisDriver(target.address, target.shared, keys);
  }
}
