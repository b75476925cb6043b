/** `service restart`, `settings` and `read-ip` for each kind of database, on Debian's servers. */
import type { StatusReport } from '@systole/api';
import { expect, test, vi } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const { unmet } = needs('ipmi_sim', 'fence_ipmilan', 'redis-server', 'mariadbd', 'mariadb-backup', 'pg_createcluster');

const psql = 'cd /; runuser -u postgres -- psql -XAtqc';
const redis = 'REDISCLI_AUTH=Secret-1 redis-cli -e --raw';
/** It would end the value, or begin a comment or another setting, if it were not quoted. */
const text = String.raw`a'b "c" \n # d`;

/** The servers reload `text`, need a restart for `restarted`, and pass the test but do not start with `fatal`. */
const databases = {
  postgresql: {
    show: (name: string) => `${psql} 'SHOW ${name}'`,
    started: `${psql} 'SELECT pg_postmaster_start_time()'`,
    text: ['app.note', text],
    restarted: ['max_connections', '120'],
    fatal: 'shared_buffers=7TB',
    reserved: 'fsync=off',
    stall: [`${psql} 'SELECT pg_wal_replay_pause()'`, `${psql} 'SELECT pg_wal_replay_resume()'`],
  },
  mariadb: {
    show: (name: string) => `mariadb -BNre 'SELECT @@GLOBAL.${name}'`,
    started: 'cat /run/mysqld/mysqld.pid',
    text: ['init_connect', `DO 1 /* ${text} */`],
    restarted: ['innodb_open_files', '300'],
    fatal: 'tmpdir=/missing',
    reserved: 'sync_binlog=0',
  },
  redis: {
    show: (name: string) => `${redis} CONFIG GET ${name} | tail -n 1`,
    started: `${redis} INFO server | grep run_id`,
    text: ['proc-title-template', text],
    restarted: ['databases', '20'],
    reserved: 'appendonly=no',
  },
} as const;

type Kind = keyof typeof databases;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 90_000, interval: 2000 });

/** One database on n1 and n2. */
class Site {
  readonly cluster: SystemdCluster;
  readonly kind: Kind;
  readonly #number: number;

  constructor(cluster: SystemdCluster, kind: Kind) {
    this.cluster = cluster;
    this.kind = kind;
    this.#number = Object.keys(databases).indexOf(kind);
  }

  get addresses(): string {
    return `--ip 10.77.0.10${this.#number}/24 --read-ip 10.77.0.11${this.#number}/24`;
  }

  /** The output includes the announced steps. */
  systole(words: string): Promise<string> {
    return this.cluster.sh('n1', `systole ${words} 2>&1`);
  }

  set(...settings: readonly string[]): Promise<string> {
    const options = settings.map((one) => `--setting '${one.replaceAll("'", String.raw`'\''`)}'`);
    return this.systole(`service set ${this.kind} ${options.join(' ')}`);
  }

  onBoth(script: string): Promise<readonly string[]> {
    return Promise.all(['n1', 'n2'].map((node) => this.cluster.sh(node, script)));
  }

  async places(): Promise<Record<'primary' | 'standby' | 'reader', string | undefined>> {
    const { resources } = JSON.parse((await this.cluster.trySh('n1', 'systole --json status')).stdout) as StatusReport;
    const on = (part: string, role: string): string | undefined =>
      resources.find((one) => one.id === `${this.kind}-${part}` && one.role === role)?.nodes[0];
    return { primary: on('server', 'Promoted'), standby: on('server', 'Unpromoted'), reader: on('read-ip', 'Started') };
  }

  readsFrom(role: 'primary' | 'standby'): Promise<unknown> {
    return eventually(async () => {
      const places = await this.places();
      expect(places.reader).toBe(places[role] ?? role);
      await this.cluster.sh(places.reader ?? '', `ip -o address | grep -F 10.77.0.11${this.#number}/`);
    });
  }
}

async function changes(site: Site): Promise<void> {
  const { kind } = site;
  const database = databases[kind];
  const { show, started, restarted, reserved } = database;
  const first = await site.onBoth(started);
  await site.systole(`service set ${kind} --setting "$(cat <<'END'\n${database.text.join('=')}\nEND\n)"`);
  expect(await site.onBoth(show(database.text[0]))).toEqual([database.text[1], database.text[1]]);
  await expect(site.set(reserved)).rejects.toThrow('must not change');
  await expect(site.set('no_such_setting=1')).rejects.toThrow(/n2: .*no_such_setting[^]*previous settings/u);
  expect(await site.onBoth(started)).toEqual(first);
  await site.readsFrom('standby');

  if ('fatal' in database) {
    await expect(site.set(database.fatal)).rejects.toThrow(/on n2[^]*it has its previous settings/u);
    expect((await site.onBoth(started))[0]).toBe(first[0]);
  }
  expect(await site.set(restarted.join('='))).toMatch(/Restarting \w+ on n2[^]*Switching \w+ over to n2/u);
  expect(await site.onBoth(show(restarted[0]))).toEqual([restarted[1], restarted[1]]);
  expect(await site.onBoth(show(database.text[0]))).toEqual([database.text[1], database.text[1]]);

  const second = await site.onBoth(started);
  expect(await site.systole(`service restart ${kind}`)).toMatch(/n1 is the primary.*\nn2 is a standby: in sync/u);
  expect((await site.onBoth(started)).filter((one) => second.includes(one))).toEqual([]);
}

async function lowersLimit(site: Site): Promise<void> {
  const { show, stall } = databases.postgresql;
  expect(await site.set('max_connections=60')).toContain('a switchover cannot lower max_connections');
  expect(await site.onBoth(show('max_connections'))).toEqual(['60', '60']);
  await site.readsFrom('standby');
  await site.cluster.sh('n2', stall[0]);
  await site.cluster.sh('n1', `${psql} 'CREATE TABLE written ()'`);
  await site.readsFrom('primary');
  await site.cluster.sh('n2', stall[1]);
}

/** `CONFIG REWRITE` copies the user into the main file. */
async function keepsUsers(site: Site): Promise<void> {
  const { cluster } = site;
  await site.set('user.app=on >Secret-2 ~* +@all');
  const login = 'REDISCLI_AUTH=Secret-2 redis-cli -e --user app ACL WHOAMI';
  expect(await site.onBoth(login)).toEqual(['app', 'app']);
  await site.onBoth(`${redis} CONFIG REWRITE`);
  await changes(site);
  expect(await site.onBoth(login)).toEqual(['app', 'app']);
  const shown = 'export; systole service show redis; systole history events; journalctl';
  expect((await cluster.trySh('n1', `systole ${shown}`)).stdout).not.toContain('Secret-2');
}

test(
  'postgresql, mariadb and redis are restarted and reconfigured one node at a time, and their read addresses follow the standbys',
  { ...skipIf(notHere, unmet), timeout: 1_200_000 },
  async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);
    await cluster.onAll(
      `rm -f /etc/init.d/redis-server /etc/init.d/mariadb; echo 'requirepass Secret-1' >>/etc/redis/redis.conf`,
    );
    await cluster.form();
    await cluster.enableFencing();
    const sites = (['postgresql', 'mariadb', 'redis'] as const).map((kind) => new Site(cluster, kind));
    // Most of the time is spent waiting, so the kinds run concurrently. One that fails does not stop the others.
    const each = async (step: (site: Site) => Promise<unknown>): Promise<void> => {
      const results = await Promise.allSettled(sites.map(step));
      expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    };
    for (const site of sites)
      await site.systole(`service add ${site.kind} --database ${site.kind} --data-from n1 ${site.addresses}`);
    await each(async (site) => {
      await (site.kind === 'redis' ? keepsUsers(site) : changes(site));
      if (site.kind === 'postgresql') await lowersLimit(site);
    });
    expect(await cluster.sh('n1', 'systole export | systole apply -')).toContain('the cluster matches the file');

    // A node that has missed a change gets it before it starts its server.
    await cluster.sh('n2', 'systole --wait node standby n2');
    await each(async (site) => {
      await site.readsFrom('primary');
      await site.set(`${databases[site.kind].text[0]}=DO 2`);
    });
    await cluster.sh('n2', 'systole --wait node online n2');
    await each(async (site) => {
      const {
        show,
        text: [name],
      } = databases[site.kind];
      await eventually(async () => expect(await site.onBoth(show(name))).toEqual(['DO 2', 'DO 2']));
      await site.systole(`service set ${site.kind} --unset read-ip --unset setting=${name}`);
      expect(await site.places()).toMatchObject({ reader: undefined });
      expect((await cluster.trySh('n1', show(name))).stdout).not.toContain('DO 2');
    });
  },
);
