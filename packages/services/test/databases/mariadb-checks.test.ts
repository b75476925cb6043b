/** What `mariadb setup` refuses, and what it warns about. */
import { parseOptions } from '@systole/ra/replication/mariadb-options';
import { expect, test } from 'vitest';
import { checkMariadb, type MariadbFacts, type RunningMariadb } from '../../src/databases/mariadb-checks.ts';

const running: RunningMariadb = {
  otherDirectory: undefined,
  otherEngines: [],
  keyless: [],
  accounts: ['app@%', 'app@localhost'],
  open: [],
  administrators: [],
  upstreams: [],
  replicas: [],
};

const withOptions = (...lines: readonly string[]) => ({ options: parseOptions(lines.join('\n')) });
const withServer = (facts: Partial<RunningMariadb>) => ({ running: { ...running, ...facts } });

function verdict(facts: Partial<MariadbFacts>): string {
  const fit = {
    version: '10.11.19',
    missingPrograms: [],
    ...withOptions(),
    running,
    hasData: true,
    isFormerMember: false,
  };
  const { problems, asPrimary } = checkMariadb({ ...fit, ...facts });
  return Object.entries({ 'any server': problems, ...asPrimary })
    .flatMap(([level, texts]) => texts.map((text) => `${level}: ${text}`))
    .join('\n');
}

test.each<[string, Partial<MariadbFacts>]>([
  ['a server with InnoDB tables', {}],
  ...['10.6.19', '10.11.9', '11.4.3', '11.8.1', '12.0.2'].map((version): [string, object] => [version, { version }]),
  ['a stopped server of a removed service', { running: undefined, isFormerMember: true }],
  ['an empty server that is stopped', { running: undefined, hasData: false }],
  ['a wildcard address', withOptions('--bind_address=0.0.0.0')],
  [
    'settings that are switched off again',
    withOptions('--wsrep_on=ON', '--loose-wsrep-on=0', '--slave-skip-errors=OFF'),
  ],
  [
    'logs in the data directory',
    withOptions('--datadir=/srv/db/', '--log-bin=/srv/db/bin', '--innodb-undo-directory=.'),
  ],
  ['an open account on a server that is already reachable', withServer({ open: ['app@%'] })],
])('the setup accepts %s', (_name, facts) => {
  expect(verdict(facts)).toBe('');
});

test.each<[Partial<MariadbFacts>, RegExp]>([
  [{ version: '10.11.8' }, /^any server: .* upgrade to 10\.11\.9/u],
  [{ version: '10.5.29' }, /^any server: .* upgrade to 10\.6\.19/u],
  [{ version: '11.2.6' }, /^any server: .* upgrade to 11\.4\.3/u],
  [{ missingPrograms: ['mariadb-backup'] }, /^any server: mariadb-backup is missing/u],
  [{ running: 'Access denied' }, /^any server: root cannot log in \(Access denied\)/u],
  [withOptions('--bind-address=10.0.0.1'), /^any server: remove bind-address/u],
  [withOptions('--binlog_ignore_db=shop'), /^any server: remove binlog-ignore-db/u],
  [withOptions('--replicate-wild-do-table=shop.%'), /^any server: remove replicate-wild-do-table/u],
  [withOptions('--wsrep_on'), /^any server: remove wsrep-on/u],
  [withOptions('--log_bin=/var/log/mysql/bin.log'), /^any server: remove log-bin .* data directory/u],
  [withServer({ otherDirectory: '/srv/db/' }), /^any server: .* would load other data/u],
  [withServer({ otherEngines: ['shop.old (MyISAM)'] }), /^problems: only InnoDB.* shop\.old \(MyISAM\)/u],
  [withServer({ upstreams: ['db0'] }), /^problems: it is a replica of db0/u],
  [withOptions('--ssl-cert=/etc/mysql/cert.pem'), /^problems: .* set ssl-ca/u],
  [withServer({ replicas: ['db9'] }), /^risks: it has replicas on db9/u],
  [{ running: undefined }, /^risks: the server is stopped/u],
  [
    { ...withOptions('--bind-address=127.0.0.1'), ...withServer({ open: ['app@%'] }) },
    /^risks: .* app@% can log in without a password\nwarnings: the server will listen on all addresses/u,
  ],
  [withServer({ accounts: ['wiki@localhost', 'app@%'] }), /^warnings: wiki@localhost cannot log in/u],
  [withServer({ administrators: ['app@%'] }), /^warnings: app@% can write to a standby/u],
  [withServer({ keyless: ['shop.log'] }), /^warnings: .* shop\.log .* primary key/u],
])('the setup reports problem %#', (facts, expected) => {
  expect(verdict(facts)).toMatch(expected);
});
