/** What differs between the databases that share one setup command. `machine/src/databases` has the code for their servers. */
import type { DatabaseKind } from '@systole/procedures/database-task';

export interface KindDescription {
  readonly title: string;
  /** Debian's packages. */
  readonly packages: string;
  /** The parameters that every new resource has. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly operations: string;
  /** Its agent has the parameter `tls`. Otherwise replication is always encrypted. */
  readonly isTlsOptional: boolean;
  /** The address starts after the promotion, which disconnects all clients. */
  readonly awaitsPromotion: boolean;
  /** Its setup rehearses on a temporary server. */
  readonly isRehearsed: boolean;
  /** The path of the settings that must be the same on all nodes. */
  readonly settingsOf: (parameters: Readonly<Record<string, string>>) => string;
}

export const databaseKinds: Readonly<Record<DatabaseKind, KindDescription>> = {
  redis: {
    title: 'Redis',
    packages: 'redis-server or valkey-server',
    parameters: { appendonly: 'true' },
    operations:
      'op start timeout=60s op stop timeout=120s op promote timeout=30s op demote timeout=60s op notify timeout=30s ' +
      'op monitor interval=3s timeout=30s op monitor interval=2s role=Promoted timeout=30s',
    isTlsOptional: true,
    awaitsPromotion: false,
    isRehearsed: false,
    settingsOf: ({ config = '/etc/redis/redis.conf' }) => config,
  },
  mariadb: {
    title: 'MariaDB',
    packages: 'mariadb-server and mariadb-backup',
    parameters: {},
    operations:
      'op start timeout=120s op stop timeout=300s op promote timeout=60s op demote timeout=60s op notify timeout=30s ' +
      'op monitor interval=3s timeout=60s op monitor interval=2s role=Promoted timeout=30s',
    isTlsOptional: false,
    awaitsPromotion: true,
    isRehearsed: true,
    settingsOf: ({ config = '/etc/mysql/mariadb.conf.d' }) => config,
  },
};

export const credentialsDirectory = (resource: string): string => `/etc/systole/databases/${resource}`;
