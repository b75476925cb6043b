/** What the daemon does to this machine's PostgreSQL server during a procedure. Every task can be repeated. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Client, ReplicationLogin } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { PairMember, PrimarySetup, StandbySetup, Task } from '@systole/procedures/task';
import { overwriteProblems } from '@systole/services/postgresql/checks';
import { standbyRules, withoutRules, withRules, withTlsOnly } from '@systole/services/postgresql/hba';
import { agentDirectories } from './agent-state.ts';
import { disableUnit, editHba, listenEverywhere, readHba, restoreStandAlone, stopUnit } from './debian.ts';
import {
  askPrimary,
  isAgentSlot,
  isRunning,
  type LocalServer,
  query,
  runAs,
  serverOf,
  stop,
  whileRunning,
} from './local-server.ts';
import { accessOf } from './own-address.ts';
import { allowRewind, dropUser, provideUser, storePassword } from './replication-user.ts';
import { startupErrors } from './startup-check.ts';
import { storedContents, surveyServer } from './survey.ts';
import { awaitTls } from './tls.ts';

export interface TaskHost {
  readonly client: Client;
  /** The daemon's state directory. */
  readonly state: string;
}

export async function runTask(
  task: Extract<Task, { name: `postgresql-${string}` }>,
  host: TaskHost,
): Promise<object | void> {
  if (task.name === 'postgresql-survey') return surveyServer(task.input);
  const server = serverOf(new Map(Object.entries(task.input.parameters)));
  switch (task.name) {
    case 'postgresql-check-restart':
      return isRunning(server) ? startupErrors(server, task.input.parameters['start_opt']) : [];
    case 'postgresql-prepare-primary':
      whileRunning(server, () => provideUser(server));
      listenEverywhere(server);
      return editHba(server, (text) => withRules(text, task.input.rules));
    case 'postgresql-restore-primary':
      return restorePrimary(server, task.input);
    case 'postgresql-prepare-standby':
      return await prepareStandby(server, task.input, host);
    case 'postgresql-restore-standby': {
      const saved = savedHba(task.input, host);
      if (existsSync(saved)) editHba(server, () => readFileSync(saved, 'utf8'));
      return restoreStandAlone(server, task.input.before);
    }
    case 'postgresql-stop':
      stopUnit(server);
      if (task.input.before.isRunning) stop(server);
      return disableUnit(server);
    case 'postgresql-allow-rewind':
      return allowRewind(server);
    case 'postgresql-await-tls':
      return await awaitTls(server);
    case 'postgresql-require-tls':
      return editHba(server, (text) => withTlsOnly(text, server.owner));
  }
}

/** Stores the other node's password on this one. */
async function fetchLogin(
  client: Client,
  server: LocalServer,
  { resource, peer }: Pick<PairMember, 'resource' | 'peer'>,
): Promise<ReplicationLogin> {
  const login = await client.fetchReplicationLogin({ resource, node: peer });
  if (login.password !== undefined) storePassword(server, login.password);
  return login;
}

/** Not next to the file, because that directory must be the same on both nodes. */
const savedHba = ({ resource, startedAt }: StandbySetup, { state }: TaskHost): string =>
  join(state, 'postgresql', `${resource}-${startedAt}.pg_hba.conf`);

async function prepareStandby(server: LocalServer, setup: StandbySetup, host: TaskHost): Promise<void> {
  // The server may have been used since the survey.
  const contents = setup.isReplaced === true ? storedContents(server) : [];
  const [problem] = overwriteProblems({ data: server.data, primary: setup.peer, contents });
  if (problem !== undefined) throw new SystoleError('refused', problem);
  const own = readHba(server);
  const saved = savedHba(setup, host);
  const save = (): void => {
    mkdirSync(dirname(saved), { recursive: true });
    writeFileSync(saved, own, { flush: true, mode: 0o600 });
  };
  const { hba = own } = await fetchLogin(host.client, server, setup);
  const login = askPrimary(server, 'replication=true', 'IDENTIFY_SYSTEM');
  if (!login.ok)
    throw new SystoleError(
      'failed',
      `the standby cannot connect to ${server.address}, port ${server.port}: ${login.error}; check the firewall of ${setup.peer}`,
    );
  const wanted = standbyRules(own, hba, { ...accessOf(server), user: server.user });
  // A repeated run finds the file already changed, and must not replace the saved one.
  if (wanted !== own) save();
  editHba(server, () => wanted);
  listenEverywhere(server);
}

function restorePrimary(server: LocalServer, { resource, before, rules, hasRole, standbyNames }: PrimarySetup): void {
  editHba(server, (text) => withoutRules(text, rules));
  // The checks have made sure that the server was not a standby before.
  if (!isRunning(server)) runAs(server.owner, ['rm', '-f', join(server.data, 'standby.signal')]);
  const [disk, run] = agentDirectories(resource);
  for (const directory of before.hasAgentState ? [run] : [disk, run])
    rmSync(directory, { recursive: true, force: true });
  restoreStandAlone(server, before);
  whileRunning(server, () => {
    // The slot would retain WAL until the disk is full.
    query(server, `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE ${isAgentSlot}`);
    if (!hasRole) dropUser(server);
    if (standbyNames === undefined) return;
    const value = `'${standbyNames.replaceAll("'", "''")}'`;
    query(server, `ALTER SYSTEM SET synchronous_standby_names = ${value};\nSELECT pg_reload_conf()`);
  });
}
