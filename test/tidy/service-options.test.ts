/** Each option of a service has a test that observes its effect on a real program. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type OptionKey, optionKeys } from '@systole/services/definition/options';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';

type Evidence = readonly [file: string, use: string, observation: string];

const discovery = 'netns/service-discovery.test.ts';
const started = "clerk /srv/ledger it's secret north inactive";
const databases = 'netns/database-definitions.test.ts';
const jobs = 'netns/jobs.test.ts';
const postgresql = 'netns/postgresql-setup.test.ts';
const protection = 'netns/volume-protection.test.ts';
const volume = 'service-faults/setups/volume.ts';

/** The file under `test/`, where it uses the option, and where it observes the effect. */
const evidence: Readonly<Record<OptionKey, Evidence>> = {
  units: [discovery, '--unit books', 'MainPID books'],
  commands: [discovery, '--command /usr/local/bin/ledger', started],
  'start-order': [discovery, '--command /usr/local/bin/ledger --unit books', started],
  compose: ['service-faults/setups/compose.ts', '--compose /srv/shop', 'mainProcess'],
  engine: ['netns/compose.test.ts', "OCF_RESKEY_engine: 'podman'", 'podman ps'],
  database: [databases, 'mariadb: {', 'shop (added)'],
  standby: [postgresql, '--standby', 'is no longer a standby'],
  tls: [postgresql, '--no-tls', 'hostssl'],
  allow: [postgresql, '--allow', 'pg_hba.conf'],
  databases: ['netns/database-nodes.test.ts', '--create-database', 'SELECT number FROM orders'],
  settings: ['netns/database-settings.test.ts', '--setting', 'SHOW ${name}'],
  'read-ip': ['netns/database-settings.test.ts', '--read-ip', 'ip -o address'],
  cluster: [databases, 'cluster: 15/second', '-p 5433'],
  'server-config': [databases, 'server-config: /etc/redis/redis-second.conf', '-p 6380'],
  ip: [discovery, '--ip 198.51.100.7/32', 'address show side'],
  nic: [discovery, '--nic side', 'address show side'],
  check: [discovery, '--check "test -e /run/never"', 'raise --start-timeout'],
  'check-timeout': [discovery, '--check-timeout 1s', 'has never passed'],
  stateless: [discovery, '--stateless', '2 of 2 healthy'],
  data: [volume, '--data /var/lib/wiki', 'wiki.db'],
  disk: [volume, '--disk ${dataDisk}', 'pausedDisk'],
  'data-from': [volume, '--data-from n1', 'addAsCommand'],
  encrypt: [protection, '--encrypt', 'xfrm state'],
  strict: [protection, '--strict', 'awaiting-peer'],
  'fast-failover': ['netns/fast-failover.test.ts', '--fast-failover 3s', 'only the lease can explain a failover'],
  'local-data': ['netns/local-data.test.ts', '--local-data', 'cat /var/lib/notes/starts'],
  'shared-data': [discovery, '--shared-data', 'systemctl is-active books'],
  'no-data': [discovery, 'set idle --no-data', 'not.toContain(assumption)'],
  'data-mount': [jobs, '--data-mount /srv/share', '/srv/share is not mounted'],
  backup: ['netns/service-backups.test.ts', "site.manual('Turn on backups'", 'periods).toHaveLength(1)'],
  'backup-keep': ['netns/backup-tools.test.ts', 'keepMs: dayMs', 'Date.now() + 100 * dayMs'],
  'backup-path': [
    'netns/service-backups.test.ts',
    "name === 'wiki' ? 2 : 1",
    'systole-restore/wiki/var/lib/wiki/orders',
  ],
  needs: [discovery, '--needs api', 'because it needs api'],
  with: [jobs, 'with: db', 'SELECT node FROM dumps'],
  schedule: [jobs, '--schedule "*:*:0/5"', 'has not finished'],
  'run-timeout': [jobs, '--run-timeout 3s', 'stopped after 3 s'],
  'repeat-interrupted': [jobs, 'repeat-interrupted: true', '.*repeated'],
  'start-timeout': [discovery, '--start-timeout 5s', 'raise --start-timeout'],
  'stop-timeout': [discovery, '--stop-timeout 40s', 'cat /srv/ledger/saved'],
  files: ['netns/service-versions.test.ts', 'files: [/etc/nginx, /etc/letsencrypt]', 'readlink'],
  'standby-check': [discovery, '--standby-check "grep', 'web was not restarted'],
  'standby-files': [discovery, '--standby-files /srv/rates', 'rates on n'],
  user: [discovery, '--user clerk', started],
  directory: [discovery, '--directory /srv/ledger', started],
  env: [discovery, '--env "TITLE=', started],
  'env-file': [discovery, '--env-file /etc/ledger.env', started],
  forking: [discovery, '--forking', 'cat /srv/ledger/saved'],
};

test.for(optionKeys)('the effect of %s is tested on a real program', (key) => {
  const [file, ...passages] = evidence[key];
  const text = readFileSync(join(root, 'test', file), 'utf8');
  expect(passages.filter((passage) => !text.includes(passage))).toEqual([]);
});
