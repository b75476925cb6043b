/** Runs the agent's steps that depend on the server's settings, on a temporary server and without the cluster. */
import process from 'node:process';
import { loopback } from '../../drivers/replication/cluster.ts';
import { Instance, messageOf } from '../../drivers/replication/instance.ts';
import { invoke } from '../../resident/call.ts';
import { startLocally } from '../../resident/command-line.ts';
import { checkCommit, diskFailure } from './commit-check.ts';
import { readCopy, startCopy, startSender, stopHelper } from './copy.ts';
import { prepareData } from './files.ts';
import { newStandbyId, setGate, takeOver } from './roles.ts';
import { MariadbServer } from './server.ts';
import { isRefusal } from './session.ts';
import { layoutOf, readSettings, serverArguments } from './settings.ts';
import { optionsOf, writeFiles } from './start.ts';

const pollMs = 50;
/** The survey that contains the rehearsal ends after 300 s. */
const limitMs = 200_000;
const causeLengthMax = 200;

async function startServer(server: MariadbServer): Promise<void> {
  const { instance, settings } = server;
  const options = await optionsOf(server);
  instance.createRuntime();
  instance.marks.set('layout', JSON.stringify({ ...layoutOf(options), bindAddress: loopback }));
  await prepareData(server);
  await writeFiles(server, options);
  const own = [`--server-id=${newStandbyId()}`, `--bind-address=${loopback}`];
  await instance.launch(['mariadbd', ...serverArguments(settings, options), ...own]);
  await startSender(server);
  for (; instance.pid !== undefined; await instance.sleep(pollMs)) {
    const [answer] = await Promise.allSettled([server.local.value('1')]);
    if (answer.status === 'fulfilled') return;
    if (isRefusal(answer.reason)) throw answer.reason;
  }
  throw new Error(await server.exitCause());
}

async function write(server: MariadbServer): Promise<void> {
  await takeOver(server);
  await setGate(server, { admitted: [], required: 0 });
  for (; ; await server.instance.sleep(pollMs)) {
    const { hasCommitted, problem = await diskFailure(server) } = await checkCommit(server);
    if (problem !== undefined) throw new Error(problem);
    if (hasCommitted) return;
  }
}

async function logIn(server: MariadbServer): Promise<void> {
  using peer = await server.openPeer(loopback);
  await peer.query('SHOW MASTER STATUS');
}

/** The logs are deleted with the server, so the cause includes their error. */
async function copy(server: MariadbServer): Promise<void> {
  await startCopy(server, loopback);
  let result = await readCopy(server);
  for (; result?.state === 'running'; result = await readCopy(server)) await server.instance.sleep(pollMs);
  if (result?.state !== 'failed') return;
  const logged = await server.script(
    `cat backup.log prepare.log 2>/dev/null | grep -iE 'error|fatal|fail' | head -n 1`,
  );
  throw new Error([result.cause, logged.trim().slice(0, causeLengthMax)].filter(Boolean).join(': '));
}

const steps = {
  'start the server': startServer,
  'pass the write test': write,
  'log in as another node': logIn,
  'make a copy for a standby': copy,
};

/**
 * Returns the step that has failed, and why. `parameters` must describe a server whose files and ports are all unused, and `state` is a
 * directory for the agent's own files.
 */
export async function rehearse(
  parameters: Readonly<Record<string, string>>,
  state: string,
): Promise<string | undefined> {
  const environment = {
    PATH: process.env['PATH'] ?? '',
    HA_RSCTMP: state,
    OCF_RESOURCE_INSTANCE: 'rehearsal',
    OCF_RESKEY_CRM_meta_on_node: loopback,
    ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
  };
  const act = async (work: (server: MariadbServer) => Promise<void>): Promise<string | undefined> => {
    const signal = AbortSignal.timeout(limitMs);
    const invocation = { args: [], environment, signal, timeoutMs: limitMs, start: startLocally(environment) };
    const { reason } = await invoke(
      async (call) => {
        const settings = readSettings(call.parameters);
        using server = new MariadbServer(await Instance.of(call, 'mariadb', settings.user), settings);
        await work(server);
        return { code: 0 };
      },
      { ...invocation, input: () => '', log: (line) => process.stderr.write(`${line}\n`) },
    );
    return reason;
  };
  const failure = await act(async (server) => {
    for (const [name, step] of Object.entries(steps))
      await step(server).catch((error: unknown) => {
        // The paths are those of the temporary server.
        throw new Error(`cannot ${name}: ${messageOf(error).replace(/; see \/\S+?(?: there)?(?=: |$)/u, '')}`, {
          cause: error,
        });
      });
  });
  const leftover = await act(async ({ instance, sender, receiver }) => {
    for (const one of [receiver, sender, instance]) await stopHelper(one);
  });
  if (leftover !== undefined) throw new Error(`cannot stop the temporary server: ${leftover}`);
  return failure;
}
