/**
 * `start-replica RUNTIMES SOCKETS NODE AGENT start`: starts a bundle replica's container with an executor in it. The
 * daemon runs this instead of the container agent, with the agent's environment. It uses OCF exit codes.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { sharedDirectory } from './host/replica/layout.ts';
import { runOptions } from './host/replica/run-options.ts';
import { provideRuntime } from './host/replica/runtime.ts';
import { errorText } from '@systole/linux/system/error-text';
import { runFileSync } from '@systole/machine/system/run-file';

const [runtimes = '', sockets = '', node = '', agent = '', ...rest] = process.argv.slice(2);
const {
  OCF_RESOURCE_TYPE: engine = '',
  OCF_RESOURCE_INSTANCE: container = '',
  OCF_RESKEY_image: image = '',
  OCF_RESKEY_run_opts: planned = '',
} = process.env;

const failed = 1;
/** The container engine's exit code if the image lacks the command. */
const noSuchCommand = 127;

const printExitReason = (text: string): void => void process.stderr.write(`ocf-exit-reason:${text}\n`);

function start(): number {
  const shared = sharedDirectory(sockets, node);
  mkdirSync(sockets, { recursive: true, mode: 0o700 });
  mkdirSync(shared, { recursive: true });
  const runtime = provideRuntime(runtimes, join(import.meta.dirname, '..', '..'));
  const env = { ...process.env, OCF_RESKEY_run_opts: runOptions(planned, node, shared, runtime) };
  const { status, error } = runFileSync(agent, rest, { env, stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status === failed) explain();
  return status ?? failed;
}

/**
 * Reports why the container exited. The agent gives no details, and the stop that follows removes the container's log.
 */
function explain(): void {
  const log = runFileSync(engine, ['logs', '--tail=1', container]);
  if (log.status !== 0) return; // no container was created, and the agent has reported why
  const trial = ['run', '--rm', '--pull=never', '--network=none', '--entrypoint=/bin/sh', image, '-c', '/bin/true'];
  const last = `${log.stdout} ${log.stderr}`.trim();
  if (runFileSync(engine, trial).status === noSuchCommand)
    printExitReason(`the image ${image} cannot run the executor: it needs /bin/sh and /bin/true`);
  else if (last !== '') printExitReason(`the container has exited: ${last}`);
}

try {
  process.exitCode = start();
} catch (error) {
  printExitReason(`cannot install the executor for ${node}: ${errorText(error)}`);
  process.exitCode = failed;
}
