/** `systole postgresql setup` and `rotate-password` on machines with systemd, the package, and Debian's PostgreSQL. */
import { describe, expect, test, vi } from 'vitest';
import { openSetup } from '../service-faults/open-setup.ts';
import { serviceAddress, type Setup } from '../service-faults/setup.ts';
import { postgresql } from '../service-faults/setups/postgresql.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const settings = '/etc/postgresql/15/main';
const setup = `systole postgresql setup --ip ${serviceAddress}/24`;
const standAlone: Setup = {
  ...postgresql,
  install: (cluster) => cluster.onAll('systemctl enable --now postgresql postgresql@15-main'),
  configure: () => Promise.resolve(),
};
const unmet = needs('ipmi_sim', 'fence_ipmilan', '/usr/lib/postgresql/15/bin/postgres').unmet;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 120_000, interval: 1000 });

describe('postgresql setup', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  test('checks first, rolls back, outlives its command, and keeps the password and TLS to itself', async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = await openSetup(standAlone, await buildDebianPackage(), stack);
    const output = async (node: string, script: string): Promise<string> => (await cluster.trySh(node, script)).stdout;
    const sql = (statement: string): Promise<string> =>
      cluster.sh('n1', `runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 -c "${statement}"`);
    const login = (mode: string): Promise<string> =>
      output(
        'client',
        `psql -At 'host=${serviceAddress} user=app password=secret dbname=postgres sslmode=${mode}' -c 'SELECT 1'`,
      );
    const startTime = (): Promise<string> => sql('SELECT pg_postmaster_start_time()');
    const footprint = async (): Promise<readonly string[]> => [
      await cluster.sh('n1', `cd ${settings}; grep -r . . | sort; systemctl is-enabled postgresql postgresql@15-main`),
      await cluster.sh('n1', 'ls -A ~postgres'),
      await cluster.sh('n1', 'systemctl is-active postgresql@15-main; systole configure show | grep -v ^#'),
      await sql('SELECT rolname FROM pg_roles UNION SELECT slot_name FROM pg_replication_slots ORDER BY 1'),
      await sql('CREATE TABLE written (); DROP TABLE written'),
    ];
    await cluster.onAll(`install -d -o postgres /etc/tls; cd /etc/tls
runuser -u postgres -- openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout key -out certificate
printf '%s\\n' 'ssl = on' "ssl_cert_file = '$PWD/certificate'" "ssl_key_file = '$PWD/key'" >${settings}/conf.d/tls.conf`);
    await sql("CREATE ROLE app LOGIN PASSWORD 'secret'");
    await cluster.sh('n1', `echo 'hostssl all app 10.77.0.0/24 scram-sha-256' >>${settings}/pg_hba.conf`);
    const [before, started] = [await footprint(), await startTime()];

    await cluster.sh('n1', `printf 'wal_level = minimal\\nmax_wal_senders = 0\\n' >${settings}/conf.d/tuning.conf`);
    expect(await output('n1', setup)).toMatch(/nothing was changed:\s+wal_level is minimal[^]*max_wal_senders is 0/);
    const missingLibrary = `echo "shared_preload_libraries = 'missing'" >${settings}/conf.d/tuning.conf`;
    await cluster.sh('n1', missingLibrary);
    expect(await output('n1', setup)).toMatch(/would not start again: could not access file "missing"/);
    await cluster.sh('n1', `rm ${settings}/conf.d/tuning.conf`);
    expect(await startTime()).toBe(started);

    // The agent cannot record the promotion.
    await cluster.sh('n1', 'mkdir -p /var/lib/pgsql; mount -t tmpfs -o ro none /var/lib/pgsql');
    expect(await output('n1', setup)).toMatch(/could not start database's PostgreSQL[^]*were rolled back/);
    expect(await footprint()).toEqual(before);
    await cluster.sh('n1', 'umount /var/lib/pgsql');

    const cancelled = await cluster.sh(
      'n1',
      `${setup} 2>&1 &
until grep -q ^disabled ${settings}/start.conf; do kill -0 $!; sleep 0.1; done; systole cluster cancel; ! wait $!`,
    );
    expect(cancelled).toContain('All its changes were rolled back');
    expect(cancelled).toMatch(/was cancelled\s+All changes were rolled back/);
    expect(await footprint()).toEqual(before);

    await cluster.sh(
      'n1',
      `${setup} --strict &
until grep -q ^disabled ${settings}/start.conf; do kill -0 $!; sleep 0.1; done; kill -KILL $!`,
    );
    await eventually(async () => expect(await login('require')).toMatch(/^1$/m));
    expect(await login('disable')).toContain('no pg_hba.conf entry');

    await eventually(async () =>
      expect(await output('n1', 'systole status')).toContain('on n2, run: systole postgresql setup'),
    );
    await cluster.sh('n2', 'runuser -u postgres -- createdb precious');
    expect(await output('n2', 'systole postgresql setup')).toContain('contains the database precious');
    await cluster.sh('n2', 'runuser -u postgres -- dropdb precious; test ! -e ~postgres/.pgpass');
    expect(await output('n2', 'systole postgresql setup')).toMatch(/synchronous standby[^]*Strict mode is on/);
    const onBoth = (script: string): Promise<string[]> =>
      Promise.all(cluster.nodes.map((one) => cluster.sh(one, script)));
    expect(await cluster.sh('n2', 'ls /var/lib/postgresql/15')).toBe('main');
    expect(new Set(await onBoth(`cat ${settings}/pg_hba.conf`)).size).toBe(1);
    const passwords = (): Promise<string[]> => onBoth('head -n 1 ~postgres/.pgpass | cut -d : -f 5');
    const [password] = await passwords();
    const history = `for number in $(systole history configurations | awk '/postgresql setup/ { print $1 }'); do
  systole history show $number; done`;
    expect(await cluster.sh('n1', history)).toContain('pgsql-data-status');
    expect(await cluster.sh('n1', history)).not.toContain(password);

    // A password as release 0.6.0 generated it.
    const exposed = 'ab'.repeat(24);
    await sql(`ALTER ROLE replicator PASSWORD '${exposed}'`);
    await onBoth(`echo '*:5432:*:replicator:${exposed}' >~postgres/.pgpass`);
    await cluster.sh('n2', 'systole maintenance on; systemctl restart systoled');
    await cluster.hasJoined('n2');
    await cluster.sh('n1', 'systole --wait maintenance off');
    await eventually(async () => expect(await output('n1', 'systole status')).toContain('postgresql rotate-password'));
    const since = await startTime();
    await cluster.sh('n1', 'systole postgresql rotate-password');
    const rotated = await passwords();
    expect(rotated).toEqual([rotated[0], rotated[0]]);
    expect(rotated).not.toContain(exposed);
    await eventually(async () => expect(await output('n1', 'systole status')).not.toContain('rotate-password'));
    await sql('SELECT pg_terminate_backend(pid) FROM pg_stat_replication');
    await eventually(async () => expect(await sql('SELECT sync_state FROM pg_stat_replication')).toBe('sync'));

    await cluster.sh('n2', missingLibrary);
    for (const restart of [
      'systole resource restart database',
      '/usr/lib/systole/packages/ra/helpers/crm_resource --restart -r database',
    ])
      expect(await output('n1', restart)).toMatch(/nothing was stopped:\s+n2: could not access file "missing"/);
    expect(await startTime()).toBe(since);
    await cluster.sh('n2', `rm ${settings}/conf.d/tuning.conf`);
    await cluster.sh('n1', 'systole resource restart database');

    // The primary is lost during a rotation, when only the server has the new password.
    await cluster.sh(
      'n1',
      "echo '*:5432:*:replicator:next' | install -o postgres -m 600 /dev/stdin ~postgres/.pgpass-next-5432",
    );
    const isSynchronous = async (node: string): Promise<void> =>
      expect(await output(node, 'runuser -u postgres -- psql -c "TABLE pg_stat_replication"')).toContain(' sync ');
    await eventually(async () => expect(await output('n1', 'systole resilience')).toMatch(/^(?:Probably s|S)urvives/m));
    await sql("ALTER ROLE replicator PASSWORD 'next'");
    await cluster.sh('n1', 'systole resource move database n2');
    await eventually(() => isSynchronous('n2'));
    expect((await passwords())[0]).toBe('next');
  });
});
