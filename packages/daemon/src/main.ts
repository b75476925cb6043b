/**
 * `systoled --config FILE`: runs one cluster node in the foreground.
 *
 * On SIGTERM or SIGINT the node stops its resources and leaves gracefully. Further signals change nothing.
 *
 * Exit codes: 0 after leaving gracefully; 1 if it could not start or left with resources running; 2 for a usage error;
 * 70 for an internal error; 75 if it must be restarted.
 */
import { readFileSync } from 'node:fs';
import module from 'node:module';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { NodeIds, SystoleError, withErrorContext } from '@systole/kernel';
import { version } from '@systole/kernel/version';
import { setProcessName } from '@systole/linux/system/process-name';
import { type DaemonConfiguration, readConfiguration } from './configuration/configuration.ts';
import { checkSettings } from './host/check-settings.ts';
import { makeWitness } from './host/quorum-device/make-witness.ts';
import { refuseBesidePacemaker } from '@systole/linux/system/pacemaker';
import { createLogger } from '@systole/linux/system/log';
import { replayRecording } from './host/messaging/replay-recording.ts';
import { openTakeover } from './host/takeover/open-takeover.ts';
import { openStorage } from './startup/open-storage.ts';
import { serveAndRun } from './startup/serve-and-run.ts';
import { startNode } from './startup/start-node.ts';

/** The directory of all packages. The layout is the same in a checkout and in a build. */
const packages = join(dirname(fileURLToPath(import.meta.url)), '..', '..');

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      config: { type: 'string' },
      check: { type: 'boolean' },
      'make-witness': { type: 'boolean' },
      replay: { type: 'string' },
      force: { type: 'boolean' },
      version: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (values.version === true) {
    process.stdout.write(`systoled ${version}\n`);
    return 0;
  }
  if (values.replay !== undefined) return replayRecording(values.replay);
  if (values.help === true || values.config === undefined) {
    process.stderr.write(
      'usage: systoled --config FILE [--check | --make-witness [--force]]\n       systoled --replay RECORDING\n',
    );
    return values.help === true ? 0 : 2;
  }
  const configuration = load(values.config);
  if (values.check === true) {
    const warnings = await checkSettings(configuration, values.config);
    for (const warning of warnings) process.stderr.write(`systoled: warning: ${warning}\n`);
    return 0;
  }
  if (values['make-witness'] === true) return makeWitness(configuration, values.force === true);
  return run(configuration, values.config);
}

/** @throws SystoleError listing every problem. */
function load(path: string): DaemonConfiguration {
  const content = withErrorContext('notFound', `cannot read ${path}`, () => readFileSync(path, 'utf8'));
  const read = readConfiguration(content, path);
  if (!read.ok) throw new SystoleError('invalid', read.error.join('\n'));
  const ids = NodeIds.of(read.value.nodes);
  if (!ids.ok) throw new SystoleError('invalid', `${path}: ${ids.error}`);
  return read.value;
}

async function run(configuration: DaemonConfiguration, path: string): Promise<number> {
  setProcessName('systoled');
  const takeover = openTakeover(configuration, path, packages, (text) =>
    log.warn({ event: 'takeover.commands' }, text),
  );
  if (!takeover.isBeside) refuseBesidePacemaker();
  const { node: self, cluster } = configuration;
  // Let worker threads use the launcher's compile cache, which halves the startup cost.
  const cache = module.getCompileCacheDir();
  if (cache !== undefined) process.env['NODE_COMPILE_CACHE'] ??= cache;
  const log = createLogger(configuration.logLevel, self, cluster);
  for (const warning of configuration.warnings) log.warn({ event: 'daemon.settings' }, warning);
  const storage = await openStorage(configuration, path, log);
  const started = await startNode(configuration, { path, packages, version, takeover, storage, log });
  const standingIn = takeover.standIn();
  const exitCode = await serveAndRun(configuration, started);
  storage.memory?.close();
  await standingIn;
  await takeover.standDown();
  return exitCode;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isExpected =
    error instanceof SystoleError || String((error as { code?: unknown }).code).startsWith('ERR_PARSE_ARGS');
  const text = isExpected ? (error as Error).message : ((error as Error).stack ?? String(error));
  process.stderr.write(`systoled: ${text}\n`);
  process.exitCode = String((error as { code?: unknown }).code).startsWith('ERR_PARSE_ARGS') ? 2 : 1;
}
// Exit even if some handle still keeps the event loop alive.
process.exit();
