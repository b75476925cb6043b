/** What a database administrator does to PostgreSQL. The changes stay, so later faults meet them. */
import type { Choices } from '../../soak/random.ts';
import type { Scene } from '../faults.ts';
import { holdsWithin } from '../wait.ts';

interface Action {
  readonly name: string;
  readonly inject: (scene: Scene, choices: Choices) => Promise<unknown>;
}

const settings = '/etc/postgresql/15/main';
const timeoutMs = 120_000;

/** The limits that a standby needs at least as high as its primary. */
const limits = [
  ['max_connections', 60, 200],
  ['max_worker_processes', 4, 16],
  ['max_locks_per_transaction', 32, 128],
  ['max_prepared_transactions', 1, 10],
  ['max_wal_senders', 5, 20],
] as const;

export const sql = ({ cluster }: Scene, node: string, statements: string): Promise<string> =>
  cluster.sh(node, `runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 -d app <<'END'\n${statements}\nEND`);

const reloadBoth = (scene: Scene): Promise<unknown> =>
  Promise.all(scene.cluster.nodes.map((node) => sql(scene, node, 'SELECT pg_reload_conf()')));

const restart = ({ cluster, setup, active }: Scene): Promise<unknown> =>
  cluster.sh(active, `systole resource restart ${setup.resource}`);

function chooseLimit({ note }: Scene, choices: Choices): readonly [string, number] {
  const [name, lowest, highest] = choices.pick(limits);
  const value = choices.between(lowest, highest);
  note(`${name} = ${value}`);
  return [name, value];
}

/** Waits for a query to have this result on the primary, whichever node that is by then. */
async function expectOnPrimary({ cluster, falseClaim }: Scene, query: string, expected: string): Promise<void> {
  const script = `runuser -u postgres -- psql -qAt -d app -c "SELECT (${query}) WHERE NOT pg_is_in_recovery()"`;
  const holds = async (): Promise<boolean> =>
    (await Promise.all(cluster.nodes.map((node) => cluster.trySh(node, script)))).some(
      ({ stdout }) => stdout.trim() === expected,
    );
  if (!(await holdsWithin(timeoutMs, holds, 1000))) falseClaim(`"${query}" does not return ${expected}`);
}

async function changeLimit(scene: Scene, choices: Choices): Promise<void> {
  const [name, value] = chooseLimit(scene, choices);
  for (const node of scene.cluster.nodes) await sql(scene, node, `ALTER SYSTEM RESET ${name}`);
  await scene.cluster.onAll(`echo '${name} = ${value}' >${settings}/conf.d/${name}.conf; sync`);
  await restart(scene);
  await expectOnPrimary(scene, `current_setting('${name}')`, String(value));
}

/** `ALTER SYSTEM` is not replicated, so the standby has another value until the administrator notices. */
async function alterSystem(scene: Scene, choices: Choices): Promise<void> {
  const [name, value] = chooseLimit(scene, choices);
  await sql(scene, scene.active, `ALTER SYSTEM SET ${name} = ${value}`);
  await restart(scene);
  await expectOnPrimary(scene, `current_setting('${name}')`, String(value));
  for (const node of scene.cluster.nodes) {
    // A standby that needs a higher limit restarts once more.
    const script = `runuser -u postgres -- psql -c 'ALTER SYSTEM SET ${name} = ${value}'`;
    await holdsWithin(timeoutMs, async () => (await scene.cluster.trySh(node, script)).code === 0, 1000);
  }
}

async function restartWithUnloggedTable(scene: Scene): Promise<void> {
  await sql(scene, scene.active, 'DROP TABLE IF EXISTS cache; CREATE UNLOGGED TABLE cache AS SELECT 1');
  await restart(scene);
  await expectOnPrimary(scene, 'SELECT count(*) FROM cache', '1');
}

/** The lab's servers have no certificate, so a `hostssl` rule would match nobody. Both nodes get the same one. */
async function enableTls({ cluster, active }: Scene): Promise<void> {
  const pem = await cluster.sh(active, 'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout - 2>/dev/null');
  await cluster.onAll(`cd ${settings}; install -o postgres -m 600 /dev/stdin tls.pem <<'END'\n${pem}\nEND
printf '%s\\n' 'ssl = on' "ssl_cert_file = '$PWD/tls.pem'" "ssl_key_file = '$PWD/tls.pem'" >conf.d/tls.conf`);
}

async function tightenAccess(scene: Scene, choices: Choices): Promise<void> {
  await enableTls(scene);
  const replication = `${choices.pick(['host', 'hostssl'])} replication,postgres replicator 10.77.0.0/24 scram-sha-256`;
  const rules = ['local all all peer', replication, 'host all app 10.77.0.0/24 scram-sha-256'];
  await scene.cluster.onAll(`printf '%s\\n' '${rules.join("' '")}' >${settings}/pg_hba.conf; sync`);
  await reloadBoth(scene);
}

/** The judge reads the orders back, so it notices a tablespace that a later copy loses. */
async function moveToTablespace(scene: Scene, choices: Choices): Promise<void> {
  const name = `space_${choices.seed()}`;
  const location = `/var/lib/postgresql/${choices.pick(['', '15/main/'])}${name}`;
  scene.note(location);
  await scene.cluster.onAll(`install -d -o postgres -m 700 ${location}; sync`);
  await sql(
    scene,
    scene.active,
    `CREATE TABLESPACE ${name} LOCATION '${location}';\nALTER TABLE orders SET TABLESPACE ${name}`,
  );
}

export const administration: readonly Action[] = [
  { name: 'limit changed on both nodes', inject: changeLimit },
  { name: 'limit changed with ALTER SYSTEM', inject: alterSystem },
  { name: 'planned restart', inject: restartWithUnloggedTable },
  { name: 'pg_hba.conf tightened', inject: tightenAccess },
  { name: 'table moved to a new tablespace', inject: moveToTablespace },
  {
    name: 'replication password rotated',
    inject: ({ cluster, active }) => cluster.sh(active, 'systole postgresql rotate-password'),
  },
];
