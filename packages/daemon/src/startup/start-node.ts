/** Second phase of startup: starts the messaging thread, creates the node and connects it to the host. No traffic flows yet. */
import { readlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { emptyCib, versionsOf } from '@systole/cib';
import { defined, localTimeZone, SystoleError } from '@systole/kernel';
import { kernelEvents } from '@systole/linux/native/kernel-events';
import { nativeLaunch } from '@systole/linux/native/launch';
import { netlinkDumps } from '@systole/linux/native/netlink-dump';
import { rawTcpSockets } from '@systole/linux/native/raw-tcp';
import { resetChildPriority } from '@systole/linux/native/realtime';
import { bootToken } from '@systole/linux/processes/boot-token';
import { readSecrets } from '@systole/linux/processes/secrets';
import { rememberBoot } from '@systole/linux/system/boot';
import { fileVersion, firstExisting, readdirBounded } from '@systole/linux/system/bounded-files';
import { systemClock } from '@systole/linux/system/clock';
import type { Logger } from '@systole/linux/system/log';
import { strongRandom } from '@systole/linux/system/random';
import { ServiceSurveyor } from '@systole/machine/survey/service-surveyor';
import { UnitsInUse } from '@systole/machine/units/units-in-use';
import { SocketFinder } from '@systole/machine/survey/socket-finder';
import { TaskRunner } from '@systole/machine/task-runner';
import { keepsDataOn } from '@systole/services/keeper/kept-data';
import { type ClusterKey, cryptoSeal } from '@systole/messaging';
import { allNames, createNode, messagingSetup, restored } from '@systole/node';
import { driverPath, formatAgentName } from '@systole/ra';
import { agentsIn } from '@systole/ra/installed';
import { quorumOn } from '@systole/status/disk-problems';
import { nodeAddresses } from '@systole/status/membership';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import { readKeys, writeKeyRing } from '../configuration/key-file.ts';
import { agentPlaces, agentStateDirectory, replicaPlaces, shellCommand, startAnnouncer } from '../host/agent-places.ts';
import { Answers } from '../host/answers/answers.ts';
import { AvailabilityRecorder } from '../host/availability-recorder.ts';
import { collect } from '../host/cluster-query/collector.ts';
import { ConnectionWatcher } from '../host/connections/connection-watcher.ts';
import { kernelConnections } from '../host/connections/kernel-connections.ts';
import type { ConsolePeers } from '../host/console/console-peers.ts';
import { fileDigestKey, versionTransferKey } from '../host/console/derived-secrets.ts';
import { openConsolePeers } from '../host/console/open-console-peers.ts';
import type { CorosyncSettings } from '../host/corosync/corosync-link.ts';
import { Daemon } from '../host/daemon.ts';
import { openKernelLocks } from '../host/locks/kernel-locks.ts';
import { preparedLinks } from '../host/messaging/links.ts';
import { MessagingClient } from '../host/messaging/messaging-client.ts';
import { NetworkFile } from '../host/messaging/network-changes.ts';
import { familyOf, knownAddress } from '../host/names/known-addresses.ts';
import { nodeConfigurationOf } from '../host/node-configuration.ts';
import { inputDirectory } from '../host/policy/policy-inputs.ts';
import { quorumDeviceOptions } from '../host/quorum-device/quorum-settings.ts';
import { ClientProber } from '../host/readiness/client-prober.ts';
import { LocalStandbyChecks } from '../host/readiness/local-standby-checks.ts';
import { ServiceReloader } from '../host/readiness/service-reloader.ts';
import { RemoteDialer } from '../host/remote/remote-dialer.ts';
import { resetSelf, SelfFencing } from '../host/self-fencing/self-fencing.ts';
import { loadWatchdogModule } from '../host/self-fencing/watchdog-module.ts';
import { AvailabilityFile } from '../host/storage/availability-file.ts';
import { DiskWatch } from '../host/storage/disk-watch.ts';
import { saveSettingsRevision } from '../host/storage/settings-revision.ts';
import { beginCib } from '../host/storage/stored-state.ts';
import { corosyncConfWriter } from '../host/takeover/corosync-conf-file.ts';
import type { Takeover } from '../host/takeover/takeover.ts';
import { VersionTransfer } from '../host/versions/version-transfer.ts';
import { ownMetrics } from '../http/metrics.ts';
import type { Storage } from './open-storage.ts';
import { NodePreparer } from '../host/node-preparer.ts';
import { UnitInventory } from '../host/readiness/unit-inventory.ts';
import { publishVolumeSecret } from './volume-secret.ts';

/** How long an overdue reset waits for its cause to reach the disk. A second copy is running meanwhile. */
const resetRecordMaxMs = 100;

export interface Startup {
  /** Path of the configuration file. */
  readonly path: string;
  /** Directory that contains all packages. */
  readonly packages: string;
  readonly version: string;
  readonly takeover: Takeover;
  readonly storage: Storage;
  readonly log: Logger;
}

export type StartedNode = Awaited<ReturnType<typeof startNode>>;

const corosyncSettings = ({ wireName, node, nodes, timing, isRealtime }: DaemonConfiguration): CorosyncSettings => ({
  group: `systole:${wireName}`,
  node,
  nodes,
  suspectMs: timing.suspectMs,
  isRealtime,
});

export async function startNode(
  configuration: DaemonConfiguration,
  { path, packages, version, takeover, storage, log }: Startup,
) {
  const { node: self } = configuration;
  const { keys, rotation, store, note, known, knownConsoles, hostNames, memory, previousRun } = storage;
  const { resources, survivors, hasBooted, history } = storage;
  // The daemon is created last, so earlier callbacks reach it through this holder.
  const later: { daemon?: Daemon } = {};
  const availabilityProblem = (err: Error): void =>
    log.error({ event: 'availability.failed', err }, 'cannot update the availability record');
  const availabilityFile = await AvailabilityFile.open(configuration.state, availabilityProblem);
  const watchdogProblem = await loadWatchdogModule(configuration);
  if (watchdogProblem !== undefined)
    log.error({ event: 'watchdog.missing' }, `this node runs only stateless resources: ${watchdogProblem}`);
  const resetOverdue = (reason: string): void => {
    history.expectReset(`it reset itself, because ${reason}`);
    void Promise.race([history.run.written, sleep(resetRecordMaxMs)]).then(() => resetSelf(reason, log, true));
  };
  const selfFencing = await SelfFencing.prepare({
    node: self,
    ...defined(watchdogProblem === undefined ? { watchdog: configuration.watchdog } : { watchdogProblem }),
    ...defined({ watchdogS: configuration.watchdogS, disks: configuration.disks }),
    hasBooted,
    run: configuration.run,
    store,
    log,
    resetOverdue,
    expectReset: (cause, isWatchdogTest) => history.expectReset(cause, isWatchdogTest),
    leave: (reason) => later.daemon?.give({ type: 'shutDown', reason }),
    fail: (reason) => later.daemon?.fail(reason),
  });
  // Record the boot only now: a node that was prevented from starting has not run anything since it booted.
  rememberBoot(configuration.run);
  memory?.rememberBoot();
  await beginCib({ directory: configuration.state, store }, known);
  const { cib, hasLostCib = false, isFromElsewhere = false, fencing } = known;
  const replicas = replicaPlaces(configuration, packages);
  const announcer = await startAnnouncer(log);
  const places = { ...agentPlaces(configuration, packages, announcer), replicas, state: configuration.state };
  publishVolumeSecret(configuration.socket, keys, log);
  const timeZone = localTimeZone(readlinkSync, process.env['TZ']);
  const { sockets, links } = preparedLinks(configuration);
  const nodeConfiguration = nodeConfigurationOf(configuration, { keys, rotation, links, places });
  const names = allNames(nodeConfiguration, restored(cib)?.state.cib ?? emptyCib);
  const setup = messagingSetup(nodeConfiguration, names);
  if (!setup.ok) throw new SystoleError('invalid', setup.error);
  const networkFile = new NetworkFile(path, configuration, {
    useLinks: (changed) => messaging.useLinks(changed),
    saveRevision: (revision) => saveSettingsRevision(store, revision),
  });
  // Nothing is sent or received before `begin`.
  const messaging: MessagingClient = await MessagingClient.start(
    setup.value,
    sockets,
    {
      directory: configuration.state,
      isRealtime: configuration.isRealtime,
      ...(configuration.isOverCorosync ? { corosync: corosyncSettings(configuration) } : {}),
      ...defined({ saved: known.membership }),
    },
    {
      effects: (effects) => later.daemon?.give({ type: 'messaging', effects }),
      problem: (text) => log.error({ event: 'messaging.problem' }, text),
      device: (vote, reason) => log[vote === 'grant' ? 'info' : 'warn']({ event: 'quorum.device', vote }, reason),
      arbiters: (areBehind) => later.daemon?.give({ type: 'arbiters', areBehind }),
      died: (error) => {
        log.fatal({ event: 'messaging.died', err: error }, 'the messaging thread has died; stopping this node');
        later.daemon?.fail(String(error));
      },
    },
    (current) =>
      quorumDeviceOptions(
        { wireName: configuration.wireName, quorum: networkFile.quorum, environment: networkFile.witnessEnvironment },
        current,
      ),
  );
  hostNames.follow((addresses) => messaging.useAddresses(addresses));
  const { calls: events, problem: whyPolling } = await kernelEvents();
  if (whyPolling !== undefined) {
    const text = `kernel events are unavailable, so a failed service is noticed up to half a second later: ${whyPolling}`;
    log.info({ event: 'daemon.watching' }, text);
  }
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
    configuration: {
      ...nodeConfiguration,
      shared: networkFile.shared,
      ...(watchdogProblem !== undefined && { watchdogMs: 0, isWatchdogMissing: true }),
    },
    ports: {
      random: strongRandom,
      seal: cryptoSeal,
      wallClock: systemClock.wall,
      timeZone,
      firstExisting,
      fileVersion,
      messaging,
      ownAddress,
      isBesidePacemaker: () => takeover.isBeside,
      agentNames: () => agentsIn(places, readdirBounded).map(formatAgentName),
    },
    saved: {
      ...defined({ cib }),
      hasLostCib,
      isFromElsewhere,
      fencing,
      fencingRecords: known.fencingRecords,
      boot: bootToken(configuration.run),
      hasPassedWatchdogTest: history.run.hasPassedWatchdogTest,
      resources,
      survivors,
      hasRebooted: hasBooted,
      settingsRevision: storage.settingsRevision,
      ...(kernelLocks === undefined ? {} : { locks: kernelLocks.saved }),
    },
    now: systemClock.now(),
  });
  const launch = await nativeLaunch();
  const dialer = new RemoteDialer(
    configuration.wireName,
    keys,
    replicas.sockets,
    (input) => later.daemon?.give(input),
    hostNames.resolver.lookup,
  );
  const member = { self, cib: () => node.cib, present: () => ({ now: systemClock.wall(), timeZone }) };
  const standbyChecks = new LocalStandbyChecks({
    ...member,
    environment: { SYSTOLE_AGENTS: places.own },
    agentState: places.agentState,
    key: async () => fileDigestKey((await readKeys(configuration.key))[0] as ClusterKey),
    launch,
  });
  const reloader = new ServiceReloader({
    ...member,
    places,
    standbyChecks,
    run: (command, timeoutMs) => daemon.runCommand(command, timeoutMs),
    retest: (service) => later.daemon?.give({ type: 'serviceReloaded', service }),
    verdictOf: (service) => node.verdictOf(service),
  });
  const availability = new AvailabilityRecorder(
    { node, timeZone, wall: () => systemClock.wall(), events: history.events, problem: availabilityProblem },
    availabilityFile,
  );
  const socketFinder = new SocketFinder({
    cib: member.cib,
    now: systemClock.now,
    agentState: places.agentState ?? '',
    unitDirectories: places.systemdUnits,
  });
  const surveyor = new ServiceSurveyor(node.self, places);
  const clientProber = new ClientProber({
    sockets: socketFinder,
    addressOf: (name) => {
      const own = (link: number): string | undefined => networkFile.ownAddress(link) ?? messaging.address;
      const members = nodeAddresses({ node, now: systemClock.now, ownAddress: own });
      const host = members.find((one) => one.name === name)?.address;
      return host && knownAddress(host, familyOf(host));
    },
    give: (input) => later.daemon?.give(input),
    failed: (err, service) => log.warn({ event: 'readiness.failed', err }, `could not probe ${service}`),
  });
  const tasks = new TaskRunner({ ...configuration, packages });
  const transfer: VersionTransfer = new VersionTransfer({
    self,
    state: configuration.state,
    keys: async () => (await readKeys(configuration.key)).map(versionTransferKey),
    request: (request) => daemon.request(request),
    rehearse: (service, version) => {
      const from = versionsOf(node.cib.configuration).get(service)?.files;
      return tasks.query({
        name: 'version-rehearse',
        input: {
          service,
          version,
          from,
          isTrial: false,
          isMixed: false,
          keepsData: keepsDataOn(node.cib.configuration, service, self),
        },
      });
    },
  });
  const answers = new Answers(places);
  const addressProber = announcer.openProber((input) => later.daemon?.give(input));
  const preparer: NodePreparer = new NodePreparer({
    node,
    isCurrent: () => node.controller.state.isAgreed && node.controller.state.quorum === 'held',
    prepare: (...request) => tasks.prepare(...request),
    publish: (update) => daemon.request(update),
    record: (level, event, text, fields) => {
      log[level]({ subsystem: 'node', event, ...fields }, text);
      history.events.add({ at: systemClock.wall(), level, subsystem: 'node', event, text, fields });
    },
  });
  const unitsInUse = new UnitsInUse();
  const inventory: UnitInventory = new UnitInventory({
    node,
    list: () => unitsInUse.list(),
    publish: (update) => daemon.request(update),
    failed: (err) => log.warn({ event: 'readiness.failed', err }, 'could not list the units that are in use'),
  });
  const daemon = new Daemon({
    beforeAction: (effect) => preparer.beforeAction(effect),
    clientProber,
    addressProber,
    connections: new ConnectionWatcher({
      kernel: kernelConnections(await netlinkDumps()),
      send: await rawTcpSockets(),
      addressesOf: (resource) => addressProber.addressesOf(resource),
      give: (input) => later.daemon?.give(input),
      problem: (text) => log.warn({ event: 'address.problem' }, text),
    }),
    node,
    clock: systemClock,
    log,
    events: history.events,
    collect: (question) =>
      collect(question, {
        node,
        events: history.events,
        availability: () => availability.current(),
        inputs: inputDirectory(configuration.state),
        state: configuration.state,
        profile: { version, path, places },
        now: systemClock.now,
        timeZone,
        metrics: () => metrics.metrics(),
        takeover,
        standbyChecks,
        reloader,
        transfer,
        surveyor,
        inventory,
        addressProber,
        tasks,
        answerConsole: (notice) => consolePeers.answer(notice),
        probeRemote: (wanted) => dialer.probe(wanted),
      }),
    store,
    note,
    messaging,
    previousRun,
    saveKeys: async (ring) => {
      await writeKeyRing(configuration.key, ring);
      publishVolumeSecret(configuration.socket, ring.keys, log);
    },
    networkFile,
    dialer,
    readSecrets,
    resetSelf: (reason, isOverdue) => (isOverdue ? resetOverdue(reason) : resetSelf(reason, log)),
    testWatchdog: (reason) => selfFencing.testWatchdog(reason),
    leases: { directory: join(agentStateDirectory(), `leases-${self}`), program: driverPath(places, 'lease-guard') },
    helpers: places.helpers,
    policy: {
      node: self,
      release: version,
      timeZone,
      directory: inputDirectory(configuration.state),
      bounds: configuration.policyInputs,
    },
    answers,
    launch,
    kernelLocks,
    kernelEvents: events,
  });
  later.daemon = daemon;
  const consolePeers: ConsolePeers = openConsolePeers(daemon, knownConsoles, store, log);
  const watchNames = (): void => hostNames.watch(node.cib.configuration, networkFile.peerHosts, networkFile.quorum);
  watchNames();
  daemon.afterTurn(watchNames);
  daemon.afterTurn(
    corosyncConfWriter(
      configuration.run,
      () => ({
        name: networkFile.clusterName,
        nodes: node.cib.configuration.nodes,
        isTwoNode: node.isTwoNodeMode,
      }),
      (error) => log.warn({ event: 'record.failed', err: error }, 'could not write corosync.conf for pcs'),
    ),
  );
  const disk = new DiskWatch({
    directory: configuration.state,
    saveProblem: () => daemon.saveProblem,
    reserve: () => store.reserve('cib'),
  });
  const metrics = ownMetrics({
    node,
    disk,
    unresolvedNames: () => hostNames.resolver.problems.length,
    now: () => daemon.now(),
    counters: () => ({ ...daemon.counters, ...messaging.counters }),
  });
  await resetChildPriority(); // all of the daemon's own threads are running by now
  const isQuorum = quorumOn(node, systemClock.now);
  return {
    version,
    packages,
    shell: shellCommand(packages, path),
    tasks,
    preparer,
    inventory,
    daemon,
    consolePeers,
    answers,
    places,
    timeZone,
    messaging,
    networkFile,
    selfFencing,
    history,
    availability,
    isQuorum,
    metrics,
    log,
    dialer,
    disk,
    hostNames,
    standbyChecks,
    reloader,
    transfer,
    socketFinder,
    addresses: {
      events,
      agentState: places.agentState ?? '',
      prober: addressProber,
    },
  };
}
