/**
 * `systole-arbiter --config FILE`: a quorum vote at a third site, for clusters that could split into equal halves.
 *
 * One process serves several clusters without knowing their configurations. It holds a derived key for each, receives
 * their members' views, and leases its vote to one view at a time. Exit codes: 0 after SIGTERM, 1 if it could not
 * start, 2 for a usage error.
 *
 * `systole-arbiter derive --cluster NAME --key FILE`, run on a member, prints the arbiter's key.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { arbiterKey } from '@systole/messaging';
import { setProcessName } from '@systole/linux/system/process-name';
import { prepareSandbox } from './host/quorum-device/arbiter-sandbox.ts';
import { ArbiterService } from './host/quorum-device/arbiter-service.ts';
import { VoterService } from './host/sites/voter-service.ts';
import { systemClock } from '@systole/linux/system/clock';
import { RecordStore } from './host/storage/record-store.ts';
import { readArbiterFile } from './configuration/arbiter-file.ts';
import { keyLines, readKeys } from './configuration/key-file.ts';
import { createLogger } from '@systole/linux/system/log';
import { strongRandom } from '@systole/linux/system/random';
import { onStopRequest } from '@systole/linux/system/stop-request';
import { notifySupervisor } from '@systole/linux/system/supervisor';

async function main(): Promise<number> {
  setProcessName('systole-arbiter');
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      config: { type: 'string' },
      cluster: { type: 'string' },
      key: { type: 'string' },
      check: { type: 'boolean' },
      'prepare-sandbox': { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (positionals[0] === 'derive' && values.cluster !== undefined && values.key !== undefined) {
    for (const line of await derived(values.key, values.cluster)) process.stdout.write(`${line}\n`);
    return 0;
  }
  if (values.config === undefined || values.help === true) {
    process.stderr.write(
      'usage: systole-arbiter --config FILE [--check]\n       systole-arbiter derive --cluster NAME --key FILE\n',
    );
    return values.help === true ? 0 : 2;
  }
  const read = readArbiterFile(values.config);
  if (!read.ok) throw new Error(read.error.join('\n'));
  const { state, address, port, clusters, sites } = read.value;
  if (values.check === true) {
    for (const { key } of sites === undefined ? clusters : [...clusters, sites]) await readKeys(key);
    return 0;
  }
  if (values['prepare-sandbox'] === true) {
    await prepareSandbox(read.value);
    return 0;
  }
  const log = createLogger('info', 'arbiter', 'arbiter');
  const store = await RecordStore.open(state, (text) => log.error({ event: 'record.damaged' }, text));

  const socket = createSocket({ type: isIPv6(address) ? 'udp6' : 'udp4' });
  const services: ArbiterService[] = [];
  for (const cluster of clusters) {
    services.push(
      await ArbiterService.open({
        cluster: cluster.name,
        keys: await readKeys(cluster.key),
        store,
        clock: systemClock,
        random: strongRandom,
        // Send errors are ignored: members repeat their report within 250 ms.
        send: (to, datagram) => socket.send(datagram, to.port, to.host, () => undefined),
        log: (event, text, fields) => log.info({ event, ...fields }, text),
      }),
    );
  }
  const voter =
    sites &&
    (await VoterService.open({
      name: sites.name,
      keys: await readKeys(sites.key),
      store,
      clock: systemClock,
      random: strongRandom,
      send: (to, datagram) => socket.send(datagram, to.port, to.address, () => undefined),
      log: (event, text, fields) => log.info({ event, ...fields }, text),
    }));
  let foreign = 0;
  socket.on('message', (datagram, from) => {
    const isKnown = services.some((service) => service.received(datagram, { host: from.address, port: from.port }));
    if (!isKnown && voter?.received(datagram, from) !== true) foreign += 1;
  });
  socket.bind({ address, port });
  await once(socket, 'listening');
  socket.on('error', (error) => log.warn({ event: 'arbiter.socket' }, error.message));
  log.info({ event: 'arbiter.ready', port, clusters: clusters.map(({ name }) => name) }, 'the arbiter is up');
  await notifySupervisor('--ready');

  await new Promise(onStopRequest);
  socket.close();
  await Promise.all([...services, ...(voter === undefined ? [] : [voter])].map((service) => service.close()));
  const refused = services.map(
    (service, index) => [clusters[index]?.name, Object.fromEntries(service.refusals)] as const,
  );
  log.info({ event: 'arbiter.stopped', foreign, refused: Object.fromEntries(refused) }, 'the arbiter has stopped');
  return 0;
}

/** Derives the lines of the arbiter's key file from the cluster's key file. */
const derived = async (path: string, cluster: string): Promise<readonly string[]> =>
  keyLines((await readKeys(path)).map((key) => arbiterKey(key, cluster)));

try {
  process.exitCode = await main();
} catch (error) {
  process.stderr.write(`systole-arbiter: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = String((error as { code?: unknown }).code).startsWith('ERR_PARSE_ARGS') ? 2 : 1;
}
