/** Two or three PostgreSQL servers under `ocf:systole:pgsql`, each with its own `/var/lib`. The test takes the place of the cluster. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { tryRun, until } from '../../../test/lab/command.ts';
import { platform, postgresqlPrograms } from '../../../test/lab/platform.ts';

export const programs: string = postgresqlPrograms;
export const nodes = ['n1', 'n2'] as const;
export type Node = 'n1' | 'n2' | 'n3';

const agent = join(import.meta.dirname, '../agents/pgsql/pgsql');
const timeoutMs = 60_000;

/** Each attribute is a file. */
const helpers = {
  crm_attribute: `file=$WORK/attributes/$2.$6
case $7 in -G) cat "$file" 2>/dev/null || echo none ;; -D) rm -f "$file" ;; -v) echo "$8" >"$file.$$" && mv "$file.$$" "$file" ;; esac`,
  attrd_updater: `name=$2 node=$NODE; shift 2; [ "$1" != -N ] || { node=$2; shift 2; }
if [ "$1" = -U ]; then crm_attribute -N $node -l reboot -n $name -v "$2"; else crm_attribute -N $node -l reboot -n $name -D; fi`,
  crm_node: 'echo n1 n2 n3',
  'systole-copies': `status() { crm_attribute -N $1 -l forever -n db-data-status "$2" "$3"; }
[ $1 != set-status ] || case $(status $3 -G) in "$4" | "$5") status $3 -v "$5" ;; *) exit 103 ;; esac
echo "n1=$(status n1 -G) n2=$(status n2 -G) n3=$(status n3 -G)"; echo unbound`,
};

export class LocalPair implements AsyncDisposable {
  readonly work = mkdtempSync(join(tmpdir(), 'systole-pgsql-'));
  /** Additional parameters of the resource. */
  readonly parameters: Record<string, string> = {};
  /** Commands that mount further disks. Every action has a mount namespace of its own. */
  readonly mounts: Record<Node, string> = { n1: '', n2: '', n3: '' };
  readonly #started = new Set<Node>();
  readonly #nodes: readonly Node[];

  private constructor(members: readonly Node[]) {
    this.#nodes = members;
  }

  /** n1 has a stopped server, and the others unused ones, as after `systole postgresql setup`. Run `begin` next. */
  static async open(members: readonly Node[] = nodes): Promise<LocalPair> {
    const pair = new LocalPair(members);
    const { work } = pair;
    chmodSync(work, 0o755);
    for (const directory of ['bin', 'attributes', ...members]) mkdirSync(join(work, directory));
    for (const [name, text] of Object.entries(helpers)) pair.replaceCommand(name, text);
    for (const node of members) {
      await pair.sh(
        node,
        `chown postgres /var/lib
        owner initdb -N -A trust --wal-segsize=1 $DATA
        printf '%s\\n' "listen_addresses = ''" "fsync = off" "shared_buffers = 8MB" "lc_messages = '${platform.locale}'" >>$DATA/postgresql.conf`,
      );
    }
    // Autovacuum does this to a server that has been running for a while.
    await pair.sh('n2', 'echo ANALYZE | owner postgres --single -D $DATA postgres');
    // The agent only tests whether the daemon's socket exists.
    await pair.sh('n1', `${process.execPath} -e 'net.createServer().listen("${work}/daemon", process.exit)'`);
    pair.setStatus('n1', 'FORCED');
    for (const node of members.slice(1)) pair.setStatus(node, 'REJOIN');
    return pair;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.#nodes) await this.act(node, 'stop');
    rmSync(this.work, { recursive: true, force: true });
  }

  #run(node: Node, script: string, more: Readonly<Record<string, string>> = {}): ReturnType<typeof tryRun> {
    const { work } = this;
    const parameters = {
      pgctl: `${programs}/pg_ctl`,
      pgdata: `/var/lib/${node}`,
      socketdir: join(work, node),
      logfile: '/var/lib/log',
      node_list: this.#nodes.join(' '),
      master_ip: 'unused',
      // The first server that is a primary takes the place of the floating address.
      primary_conninfo_opt: `host=${this.#nodes.map((one) => join(work, one)).join()}`,
      CRM_meta_on_node: node,
      CRM_meta_interval: '1000',
      ...this.parameters,
      ...more,
    };
    const environment = {
      PATH: `${work}/bin:${programs}:/usr/sbin:/usr/bin:/sbin:/bin`,
      WORK: work,
      NODE: node,
      DATA: parameters.pgdata,
      PGHOST: parameters.socketdir,
      HA_RSCTMP: join(work, node, 'run'),
      SYSTOLE_SOCKET: join(work, 'daemon'),
      OCF_RESOURCE_INSTANCE: 'db',
      ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    };
    const prelude = `mount --bind ${work}/${node} /var/lib; cd /; owner() { setpriv --reuid postgres --regid postgres --init-groups "$@"; }`;
    return tryRun(['unshare', '--mount', 'sh', '-ec', `${prelude}\n${this.mounts[node]}\n${script}`], {
      environment,
      timeoutMs,
    });
  }

  /** Puts a script first in the agent's PATH. */
  replaceCommand(name: string, script: string): void {
    writeFileSync(join(this.work, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Runs a script as root. `owner COMMAND` runs a command as the database user. */
  async sh(node: Node, script: string): Promise<string> {
    const { code, stdout, stderr } = await this.#run(node, script);
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout.trim();
  }

  sql(node: Node, ...statements: readonly string[]): Promise<string> {
    return this.sh(node, `owner psql -XAtq -v ON_ERROR_STOP=1 <<'END'\n${statements.join(';\n')}\nEND`);
  }

  /** Starts a session, and does not wait for it. */
  async sqlInBackground(node: Node, statement: string): Promise<void> {
    await this.sh(node, `exec >/dev/null 2>&1; owner psql -XAtq -c "${statement}" &`);
  }

  /** Runs statements on a server that the cluster does not manage yet. */
  async standAlone(node: Node, ...statements: readonly string[]): Promise<void> {
    await this.sh(node, 'owner pg_ctl -D $DATA -l /var/lib/log -o "-k $PGHOST" start');
    await this.sql(node, ...statements);
    await this.sh(node, 'owner pg_ctl -D $DATA stop');
  }

  act(node: Node, action: string, more: Readonly<Record<string, string>> = {}): ReturnType<typeof tryRun> {
    if (action === 'start') this.#started.add(node);
    if (action === 'stop') this.#started.delete(node);
    return this.#run(node, `exec ${agent} ${action}`, more);
  }

  /** Runs actions such as `n1 start`, which must succeed. */
  async perform(...steps: readonly `${Node} ${string}`[]): Promise<void> {
    for (const step of steps) {
      const [node, action] = step.split(' ') as [Node, string];
      const { code, stderr } = await this.act(node, action);
      expect(code, `${step}: ${stderr}\n${this.log(node).slice(-2000)}`).toBe(0);
    }
  }

  #read(path: string): string {
    return existsSync(join(this.work, path)) ? readFileSync(join(this.work, path), 'utf8').trim() : '';
  }

  log(node: Node): string {
    return this.#read(`${node}/log`);
  }

  attribute(node: Node, name: string): string {
    return this.#read(`attributes/${node}.${name}`);
  }

  setStatus(node: Node, status: string): void {
    writeFileSync(join(this.work, `attributes/${node}.db-data-status`), `${status}\n`);
  }

  /** Runs the monitors until the condition holds. */
  async monitorUntil(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const holds = async (): Promise<boolean> => {
      for (const node of this.#started) await this.act(node, 'monitor');
      return await condition();
    };
    await until(what, holds, timeoutMs, 300).catch((error: unknown) => {
      const states = this.#nodes.flatMap((node) => [
        `${node}: ${this.attribute(node, 'db-data-status')}, ${this.attribute(node, 'replication-db')}`,
        this.#read(`${node}/run/pgsql-db/follow.out`),
        this.#read(`${node}/run/pgsql-db/report.out`),
        this.log(node).slice(-2000),
      ]);
      throw new Error(states.join('\n'), { cause: error });
    });
  }

  untilAttribute(node: Node, name: string, pattern: RegExp): Promise<void> {
    return this.monitorUntil(`${name} matches ${pattern}`, () => pattern.test(this.attribute(node, name)));
  }

  untilInSync(node: Node): Promise<void> {
    const state = (): string => `${this.attribute(node, 'db-data-status')} ${this.attribute(node, 'replication-db')}`;
    return this.monitorUntil(`${node} is in sync`, () => state() === 'STREAMING|SYNC in-sync');
  }

  /** Starts both nodes, with n1 as the primary. */
  async begin(): Promise<void> {
    await this.perform('n1 start', 'n2 start', 'n1 promote');
    await this.untilInSync('n2');
  }

  async restart(): Promise<void> {
    await this.act('n1', 'demote', { CRM_meta_notify_stop_uname: 'n1 n2' });
    await this.perform('n1 stop', 'n2 stop');
    await this.begin();
  }

  async crash(node: Node): Promise<void> {
    await this.sh(node, 'owner pg_ctl -D $DATA -m immediate stop');
    await this.perform(`${node} stop`);
  }

  /** Makes n1 fail with a commit that n2 has not received, and promotes n2. */
  async failOverWithLostCommit(): Promise<void> {
    await this.perform('n2 stop');
    await this.sql('n1', 'SET synchronous_commit = local', 'CREATE TABLE in_flight AS SELECT 1');
    await this.crash('n1');
    await this.perform('n2 start', 'n2 promote');
  }
}
