/**
 * `systoled --config FILE`: one node of a cluster, in the foreground.
 *
 * Reads the file, the key and what the previous run left, opens the sockets, and runs until the node has left: on
 * SIGTERM or SIGINT in order, its resources first; a second signal leaves at once. Exit codes: 0 left in order, 1 could
 * not start or left with resources running, 2 wrong use, 70 a rule that must hold did not, 75 start again.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import module from 'node:module';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { localTimeZone, NodeIds, SystoleError } from '@systole/kernel';
import { emptyCib } from '@systole/cib';
import { cryptoSeal } from '@systole/messaging';
import { formatAgentName } from '@systole/ra';
import { agentsIn } from '@systole/ra/installed';
import type { Registry } from 'prom-client';
import { type DaemonConfiguration, readConfiguration } from './configuration/configuration.ts';
import { serve } from './http/server.ts';
import { checkSettings } from './host/check-settings.ts';
import { nodeConfigurationOf } from './host/node-configuration.ts';
import { makeWitness } from './host/quorum-device/make-witness.ts';
import { hasRebooted, rememberBoot } from '@systole/linux/system/boot';
import { machineIdentity } from '@systole/linux/system/machine-identity';
import { systemClock } from '@systole/linux/system/clock';
import { strongRandom } from '@systole/linux/system/random';
import { refuseBesidePacemaker } from '@systole/linux/system/pacemaker';
import { ConsoleHost } from './host/console/console-host.ts';
import type { ConsolePeers } from './host/console/console-peers.ts';
import { openConsolePeers, readKnownConsoles } from './host/console/open-console-peers.ts';
import { Passwords } from './host/console/passwords.ts';
import { Daemon } from './host/daemon.ts';
import { collect } from './host/cluster-query/collector.ts';
import { inputFolder } from './host/policy/policy-inputs.ts';
import { HealthReporter } from './host/health-reporter.ts';
import { ClusterNames } from './host/names/cluster-names.ts';
import { DiskWatch } from './host/storage/disk-watch.ts';
import { NodeHistory } from './host/storage/node-history.ts';
import { MemberNote } from './host/storage/member-note.ts';
import { RecordStore } from './host/storage/record-store.ts';
import { beginCib, readStoredState } from './host/storage/stored-state.ts';
import { MemoryFolder } from '@systole/linux/processes/memory-folder';
import { PreviousRun } from '@systole/linux/processes/previous-run';
import { agentPlaces, replicaPlaces } from './host/agent-places.ts';
import { readSecrets } from '@systole/linux/processes/secrets';
import { Identity } from './http/request/caller-identity.ts';
import { readKeyRing, readKeys, writeKeyRing } from './configuration/key-file.ts';
import { launchByFork } from '@systole/linux/processes/launch';
import { kernelEvents } from '@systole/linux/native/kernel-events';
import { nativeLaunch } from '@systole/linux/native/launch';
import { openKernelLocks } from './host/locks/kernel-locks.ts';
import { keepRank } from '@systole/linux/native/realtime';
import { RemoteDialer } from './host/remote/remote-dialer.ts';
import type { CorosyncSettings } from './host/corosync/corosync-link.ts';
import { preparedLinks } from './host/messaging/links.ts';
import { createLogger, type Logger } from '@systole/linux/system/log';
import { MessagingClient } from './host/messaging/messaging-client.ts';
import { resetSelf, SelfFencing } from './host/self-fencing/self-fencing.ts';
import { replayRecording } from './host/messaging/replay-recording.ts';
import { NetworkFile } from './host/messaging/network-changes.ts';
import { corosyncConfWriter } from './host/takeover/corosync-conf-file.ts';
import { openTakeover } from './host/takeover/open-takeover.ts';
import { notifySupervisor } from '@systole/linux/system/supervisor';
import { createApp } from './http/app.ts';
import { answerRemote } from './http/routes/agents.ts';
import type { Backend } from './http/request/backend.ts';
import { configuredPrimitives } from '@systole/status/configured-resources';
import { memberNames, nodeAddresses } from '@systole/status/membership';
import { Answers } from './host/answers/answers.ts';
import { SharedStatus } from '@systole/status/shared-status';
import { quorumOn } from '@systole/status/disk-problems';
import { createClusterMetrics } from './http/cluster-metrics.ts';
import { createConsoleApp } from './http/console-app.ts';
import { SignIn } from './http/passes/sign-in.ts';
import { ownMetrics } from './http/metrics.ts';
import { allNames, createNode, messagingSetup, restored } from '@systole/node';
import { SiteService } from './host/sites/site-service.ts';
import { quorumDeviceOptions } from './host/quorum-device/quorum-settings.ts';

/** So long the last alerts of a node that has stopped may take. */
const lastAlertsMs = 5000;

/** The folder of all packages, which have their places beside each other also where they are bundled. */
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
    process.stdout.write(`systoled ${packageVersion()}\n`);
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

/** @throws SystoleError naming every problem. */
function load(path: string): DaemonConfiguration {
  let content: string;
  try {
    content = readFileSync(path, 'utf8');
  } catch (error) {
    throw new SystoleError('notFound', `cannot read ${path}: ${(error as Error).message}`, { cause: error });
  }
  const read = readConfiguration(content, path);
  if (!read.ok) throw new SystoleError('invalid', read.error.join('\n'));
  const ids = NodeIds.of(read.value.nodes);
  if (!ids.ok) throw new SystoleError('invalid', `${path}: ${ids.error}`);
  return read.value;
}

const corosyncSettings = ({ wireName, node, nodes, timing, isRealtime }: DaemonConfiguration): CorosyncSettings => ({
  group: `systole:${wireName}`,
  node,
  nodes,
  suspectMs: timing.suspectMs,
  isRealtime,
});

async function run(configuration: DaemonConfiguration, path: string): Promise<number> {
  const takeover = openTakeover(configuration, path, packages, (text) =>
    log.warn({ event: 'takeover.commands' }, text),
  );
  if (!takeover.isBeside) refuseBesidePacemaker();
  const { node: self, cluster } = configuration;
  // Threads read the cache that the launcher has opened for this one: a start costs half as much.
  const cache = module.getCompileCacheDir();
  if (cache !== undefined) process.env['NODE_COMPILE_CACHE'] ??= cache;
  const log = createLogger(configuration.logLevel, self, cluster);
  for (const warning of configuration.warnings) log.warn({ event: 'daemon.settings' }, warning);
  const { keys, rotation } = await readKeyRing(configuration.key);
  const complain = (text: string): void => log.error({ event: 'record.damaged' }, text);
  const store = await RecordStore.open(configuration.state, complain);
  const note = new MemberNote(
    path,
    { cluster: configuration.wireName, node: self, machine: machineIdentity() },
    (error) =>
      log.warn(
        { event: 'record.failed', err: error },
        'could not note beside the configuration that this node is a member',
      ),
  );
  const known = await readStoredState({ folder: configuration.state, store, note, complain });
  const knownConsoles = await readKnownConsoles(store, systemClock.wall(), log);
  const hostNames = await ClusterNames.open(configuration, store, log);
  const memory = MemoryFolder.open(resolve(path));
  const previousRun = new PreviousRun(configuration.run, memory?.path);
  const { resources, survivors, problems } = previousRun.read();
  for (const problem of problems) log.warn({ event: 'record.damaged' }, problem);
  const hasBooted = hasRebooted(configuration.run) && memory?.isOfThisBoot !== true;
  const { losses } = known;
  const history = await NodeHistory.open({ state: configuration.state, node: self, hasBooted, losses, log });
  // What messaging and the disks say before the daemon is there waits for it.
  const later: { daemon?: Daemon } = {};
  const selfFencing = await SelfFencing.prepare({
    node: self,
    ...(configuration.watchdog === undefined ? {} : { watchdog: configuration.watchdog }),
    ...(configuration.watchdogS === undefined ? {} : { watchdogS: configuration.watchdogS }),
    ...(configuration.disks === undefined ? {} : { disks: configuration.disks }),
    hasBooted,
    store,
    log,
    leave: (reason) => later.daemon?.give({ type: 'shutDown', reason }),
    fail: (reason) => later.daemon?.fail(reason),
  });
  // Only now: a node that is kept from starting has not run since its boot.
  rememberBoot(configuration.run);
  memory?.rememberBoot();
  await beginCib({ folder: configuration.state, store }, known);
  const { cib, hasLostCib = false, isFromElsewhere = false, fencing } = known;
  const replicas = replicaPlaces(configuration, packages);
  const places = { ...(await agentPlaces(configuration, packages, log)), replicas };
  const timeZone = localTimeZone(readlinkSync, process.env['TZ']);
  const { sockets, links } = preparedLinks(configuration);
  const nodeConfiguration = nodeConfigurationOf(configuration, { keys, rotation, links, places });
  const names = allNames(nodeConfiguration, restored(cib)?.state.cib ?? emptyCib);
  const setup = messagingSetup(nodeConfiguration, names, cib?.format);
  if (!setup.ok) throw new SystoleError('invalid', setup.error);
  // Nothing is sent or received before `begin`.
  const messaging = await MessagingClient.start(
    setup.value,
    sockets,
    {
      folder: configuration.state,
      isRealtime: configuration.isRealtime,
      ...(configuration.isOverCorosync ? { corosync: corosyncSettings(configuration) } : {}),
      ...(known.membership === undefined ? {} : { saved: known.membership }),
    },
    {
      effects: (effects) => later.daemon?.give({ type: 'messaging', effects }),
      problem: (text) => log.error({ event: 'messaging.problem' }, text),
      device: (vote, reason) => log[vote === 'grant' ? 'info' : 'warn']({ event: 'quorum.device', vote }, reason),
      arbiters: (areBehind) => later.daemon?.give({ type: 'arbiters', areBehind }),
      died: (error) => {
        log.fatal({ event: 'messaging.died', err: error }, "messaging's thread has died; this node stops");
        later.daemon?.fail(String(error));
      },
    },
    quorumDeviceOptions(configuration, setup.value),
  );
  hostNames.follow((addresses) => messaging.useAddresses(addresses));
  const { calls: events, problem: whyByLooking } = await kernelEvents();
  if (whyByLooking !== undefined) {
    const text = `a service that dies is noticed up to half a second later: ${whyByLooking}`;
    log.info({ event: 'daemon.watching' }, text);
  }
  const networkFile = new NetworkFile(path, configuration, (changed) => messaging.useLinks(changed));
  const ownAddress = (): string =>
    links.map((link) => networkFile.ownAddress(link.id)).find((address) => address !== undefined) ??
    messaging.address ??
    '';
  const kernelLocks = openKernelLocks({
    self,
    clusterName: configuration.wireName,
    ownAddress,
    agentState: places.agentState,
    events,
    give: (input) => later.daemon?.give(input),
    log,
  });
  const node = createNode({
    configuration: nodeConfiguration,
    ports: {
      random: strongRandom,
      seal: cryptoSeal,
      wallClock: systemClock.wall,
      timeZone,
      firstExisting: (paths) => paths.find((path) => existsSync(path)),
      messaging,
      ownAddress,
      isBesidePacemaker: () => takeover.isBeside,
      agentNames: () => agentsIn(places).map(formatAgentName),
    },
    saved: {
      ...(cib === undefined ? {} : { cib }),
      hasLostCib,
      isFromElsewhere,
      fencing,
      resources,
      survivors,
      hasRebooted: hasBooted,
      ...(kernelLocks === undefined ? {} : { locks: kernelLocks.saved }),
    },
    now: systemClock.now(),
  });
  const { calls: launch = launchByFork, problem: whyByFork } = await nativeLaunch();
  if (whyByFork !== undefined) {
    log.info({ event: 'daemon.launching' }, `agents are started by copies of the daemon: ${whyByFork}`);
  }
  const dialer = new RemoteDialer(
    configuration.wireName,
    keys,
    replicas.sockets,
    (input) => later.daemon?.give(input),
    hostNames.resolver.lookup,
  );
  const daemon = new Daemon({
    node,
    clock: systemClock,
    log,
    events: history.events,
    collect: (question) =>
      collect(question, {
        node,
        events: history.events,
        inputs: inputFolder(configuration.state),
        profile: { version: packageVersion(), path, places },
        now: systemClock.now,
        metrics: () => metrics.metrics(),
        takeover,
        answerConsole: (notice) => consolePeers.answer(notice),
        lookAtRemote: (wanted) => dialer.look(wanted),
      }),
    store,
    note,
    messaging,
    previousRun,
    saveKeys: (ring) => writeKeyRing(configuration.key, ring),
    networkFile,
    dialer,
    readSecrets,
    resetSelf: (reason) => resetSelf(reason, log),
    helpers: places.helpers,
    policy: {
      node: self,
      release: packageVersion(),
      timeZone,
      folder: inputFolder(configuration.state),
      bounds: configuration.policyInputs,
    },
    launch,
    kernelLocks,
    kernelEvents: events,
  });
  later.daemon = daemon;
  const consolePeers: ConsolePeers = openConsolePeers(daemon, knownConsoles, store, log);
  const watchNames = (): void => hostNames.watch(node.cib.configuration, networkFile.peerHosts);
  watchNames();
  daemon.afterTurn(watchNames);
  daemon.afterTurn(
    corosyncConfWriter(
      configuration.run,
      () => ({
        name: networkFile.clusterName,
        nodes: node.cib.configuration.nodes,
        isTwoNode: configuration.quorum.two_node === true,
      }),
      (error) => log.warn({ event: 'record.failed', err: error }, 'could not write corosync.conf for pcs'),
    ),
  );
  const standingIn = takeover.standIn();
  const disk = new DiskWatch({ folder: configuration.state, saveProblem: () => daemon.saveProblem });
  const metrics = ownMetrics({
    node,
    disk,
    unresolvedNames: () => hostNames.resolver.problems.length,
    now: () => daemon.now(),
    counters: () => ({ ...daemon.counters, ...messaging.counters }),
  });
  await keepRank(); // the daemon's own threads run by now
  const isQuorum = quorumOn(node, setup.value, systemClock.now);
  const exitCode = await serveAndRun(configuration, {
    daemon,
    consolePeers,
    answers: new Answers(places),
    timeZone,
    messaging,
    networkFile,
    selfFencing,
    history,
    isQuorum,
    metrics,
    log,
    dialer,
    disk,
    hostNames,
  });
  memory?.close();
  await standingIn;
  await takeover.standDown();
  return exitCode;
}

async function serveAndRun(
  configuration: DaemonConfiguration,
  {
    daemon,
    timeZone,
    messaging,
    networkFile,
    selfFencing,
    history,
    isQuorum,
    metrics,
    log,
    dialer,
    consolePeers,
    answers,
    disk,
    hostNames,
  }: {
    readonly disk: DiskWatch;
    readonly hostNames: ClusterNames;
    readonly answers: Answers;
    readonly consolePeers: ConsolePeers;
    readonly daemon: Daemon;
    readonly timeZone: string;
    readonly messaging: MessagingClient;
    readonly networkFile: NetworkFile;
    readonly selfFencing: SelfFencing;
    readonly history: NodeHistory;
    readonly isQuorum: Backend['isQuorum'];
    readonly metrics: Registry;
    readonly log: Logger;
    readonly dialer: RemoteDialer;
  },
): Promise<number> {
  const { node: self, cluster } = configuration;
  const { node } = daemon;
  const { socketGroup } = configuration;
  const identity = await Identity.create({
    isPrivate: socketGroup === undefined,
    ownUid: process.getuid?.() ?? 0,
    now: () => systemClock.now(),
  });
  const passwords = new Passwords({ group: socketGroup, groupsOf: (user) => identity.groupsOf(user) });
  if (!identity.isSure) {
    const text =
      'koffi is not installed: members of api.group cannot be told apart, and with enable-acl=true have no rights';
    log.warn({ event: 'access.blind' }, text);
  }
  const record = (subsystem: string, ...[level, event, text, fields]: Parameters<Backend['record']>): void => {
    log[level]({ subsystem, event, ...fields }, text);
    daemon.events.add({ at: daemon.wall(), level, subsystem, event, text, fields });
  };
  const site =
    configuration.site &&
    (await SiteService.open({
      settings: configuration.site,
      keys: await readKeys(configuration.site.key),
      node,
      clock: systemClock,
      random: strongRandom,
      timeZone,
      request: (request) => daemon.request(request),
      isQuorumHeldNow: () => messaging.isQuorumHeldNow(),
      record: (...told) => record('sites', ...told),
    }));
  if (site !== undefined) daemon.afterTurn(() => site.look());
  const shutDown = (reason: string): void => {
    const leave = (): void => daemon.give({ type: 'shutDown', reason });
    if (site === undefined) leave();
    else void site.whenPinned().then(leave);
  };
  const backend: Backend = {
    get cluster() {
      return networkFile.clusterName;
    },
    answers,
    get status() {
      return status;
    },
    node,
    now: () => daemon.now(),
    wall: () => daemon.wall(),
    timeZone,
    request: (request) => daemon.request(request),
    events: daemon.events,
    afterTurn: (listener) => daemon.afterTurn(listener),
    shutDown: () => shutDown('asked through the interface'),
    identify: (incoming, claimed) => identity.callerOf(incoming?.socket, claimed),
    record: (...told) => record('access', ...told),
    ...(configuration.watchdog === undefined && configuration.disks === undefined
      ? {}
      : { selfFencing: () => selfFencing.report() }),
    ...(site === undefined ? {} : { site: () => site.report() }),
    recordMessaging: () => messaging.record(),
    ownAddress: (link) => networkFile.ownAddress(link) ?? messaging.address,
    isOverCorosync: configuration.isOverCorosync,
    isQuorum,
    remoteKey: (remote) => ({ cluster: configuration.wireName, lines: dialer.keyFileOf(remote) }),
    metrics: () => metrics.metrics(),
    clusterMetrics: () => clusterMetrics(),
    network: {
      enableMetrics: (request) => consoleHost.enableMetrics(request),
      disableMetrics: () => consoleHost.disableMetrics(),
      enableConsole: (request) => consoleHost.enableConsole(request),
      disableConsole: () => consoleHost.disableConsole(),
      consoleAccess: () => consoleHost.consoleAccess(),
      consoles: () => consoleHost.consoles(memberNames(backend)),
    },
    certificateProblem: () => consoleHost.certificateProblem,
    passes: consolePeers,
    signIn: new SignIn({
      keys: () => readKeys(configuration.key),
      now: () => daemon.wall(),
      revocations: () => consolePeers.revocations,
      random: () => randomBytes(16).toString('base64url'),
      byPassword: (user, password, from) => passwords.guest({ user, password, from }),
    }),
  };
  const status = new SharedStatus(backend, daemon.events);
  const clusterMetrics = createClusterMetrics({
    own: metrics,
    cluster: () => backend.cluster,
    status: () => backend.status.current(),
    configured: () => configuredPrimitives(node.cib.configuration.resources),
    isLeading: () => node.controller.state.dc === self && node.controller.state.quorum === 'held',
    listen: (listener) => void daemon.events.listen(listener),
  });
  const consoleHost = new ConsoleHost({
    configuration,
    cluster: () => backend.cluster,
    file: networkFile,
    serve: async (socket) => {
      const facts = {
        groupsOf: (user: string, isFresh: boolean) => identity.groupsOf(user, isFresh),
        group: socketGroup,
        release: packageVersion(),
        takesPasswords: () => passwords.areTaken,
        may: () => consoleHost.may,
      };
      const served = await serve(createConsoleApp(backend, facts), socket);
      return () => served.close();
    },
    nodes: () => nodeAddresses(backend),
    peers: consolePeers,
    log,
  });
  daemon.answerRemote = (remote, call) => answerRemote(backend, remote, call);
  const server = await serve(createApp(backend), {
    path: configuration.socket,
    ...(socketGroup === undefined ? {} : { group: socketGroup }),
  });
  log.info({ event: 'daemon.scheduling' }, `messaging's thread: ${messaging.scheduling}`);

  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => shutDown(signal));
  }
  // Before anything can run here: a watchdog that cannot be armed keeps the node from starting.
  await selfFencing.begin(node, () => messaging.isQuorumHeldNow());
  const done = daemon.run();
  const health = new HealthReporter({
    self,
    disk,
    nameProblems: () => hostNames.resolver.problems,
    cib: () => node.cib,
    setAttributes: (values) => daemon.request({ type: 'setAttributes', node: self, values, isPrivate: true }),
    record: (...told) => record('node', ...told),
  });
  health.start();
  log.info({ event: 'daemon.ready', pid: process.pid }, `${self} of cluster ${cluster} is up`);
  void consoleHost.begin();
  void notify(log, 'READY=1', `STATUS=node ${self} of cluster ${cluster}`);
  const { exitCode, reason, needsWatchdog } = await done;
  health.stop();
  hostNames.resolver.close();
  site?.close();
  log[exitCode === 0 ? 'info' : 'error']({ event: 'daemon.stopped', exitCode }, reason);
  if (exitCode !== 0) process.stderr.write(`systoled: ${reason}\n`);
  void notify(log, 'STOPPING=1');
  await selfFencing.end(exitCode === 0 && !needsWatchdog);
  await daemon.finishAlerts(lastAlertsMs);
  server.close();
  answers.close();
  consoleHost.close();
  consolePeers.close();
  await daemon.finishSaves(history.close());
  await daemon.close();
  return exitCode;
}

async function notify(log: Logger, ...words: readonly string[]): Promise<void> {
  const { problem } = await notifySupervisor(...words);
  if (problem !== undefined) log.warn({ event: 'supervisor.failed' }, problem);
}

function packageVersion(): string {
  const path = fileURLToPath(new URL('../package.json', import.meta.url));
  return (JSON.parse(readFileSync(path, 'utf8')) as { readonly version: string }).version;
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
// Whatever else keeps the event loop alive has no more business here.
process.exit();
