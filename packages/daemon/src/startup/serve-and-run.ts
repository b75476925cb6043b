/** Last phase of startup: serves the API, runs the node until it stops, and then closes everything. */
import { randomBytes } from 'node:crypto';
import process from 'node:process';
import { factRequest, requestsClusterStop } from '@systole/cib';
import { networkFindings } from '@systole/diagnostics/findings/network';
import { defined } from '@systole/kernel';
import { systemClock } from '@systole/linux/system/clock';
import type { Logger } from '@systole/linux/system/log';
import { strongRandom } from '@systole/linux/system/random';
import { notifySupervisor } from '@systole/linux/system/supervisor';
import { driverPath } from '@systole/ra';
import { configuredPrimitives } from '@systole/status/configured-resources';
import { memberNames, nodeAddresses } from '@systole/status/membership';
import { networkProblemsOf } from '@systole/status/network-problems';
import { SharedStatus } from '@systole/status/shared-status';
import { rebootDismissals } from '@systole/status/unclean-reboots';
import { onStopRequest } from '@systole/linux/system/stop-request';
import type { DaemonConfiguration } from '../configuration/configuration.ts';
import { readKeys } from '../configuration/key-file.ts';
import { AddressTracker } from '../host/addresses/address-tracker.ts';
import { agentStateDirectory, runtimesIn } from '../host/agent-places.ts';
import { ConsoleHost } from '../host/console/console-host.ts';
import { Passwords } from '../host/console/passwords.ts';
import { failureDateCheck } from '../host/failure-dates.ts';
import { HealthReporter } from '../host/health-reporter.ts';
import { pendingRestart } from '../host/installed-version.ts';
import { JobRunner } from '../host/job-runner.ts';
import { procedureReporter } from '../host/procedure-reporter.ts';
import { serviceReporter } from '../host/service-reporter.ts';
import { QuorumOverrideRecorder } from '../host/quorum-override.ts';
import { readRoleCheck } from '../host/read-role-check.ts';
import { certificateWatch } from '../host/readiness/certificate-watch.ts';
import { LocalDataMarks } from '../host/readiness/local-data-marks.ts';
import { ReadinessReporter } from '../host/readiness/readiness-reporter.ts';
import { RestartChecks } from '../host/readiness/restart-checks.ts';
import { UnitSupervisor } from '../host/readiness/unit-supervisor.ts';
import { ReplicaReporter } from '../host/replica-reporter.ts';
import { alertCheck, ResilienceReporter } from '../host/resilience-reporter.ts';
import { BackupRunner } from '../host/backups/backup-runner.ts';
import { BackupKeyKeeper } from '../host/backups/key-keeper.ts';
import { runWhileNeeded } from '../host/runtime/periodic-check.ts';
import { SiteService } from '../host/sites/site-service.ts';
import { firstFullDirectory } from '../host/storage/run-space.ts';
import { VersionHost } from '../host/versions/version-host.ts';
import { ServiceCommands } from '../http/service-commands.ts';
import { createApp } from '../http/app.ts';
import { createClusterMetrics } from '../http/cluster-metrics.ts';
import { createConsoleApp } from '../http/console-app.ts';
import type { Backend } from '../http/request/backend.ts';
import { Identity } from '../http/request/caller-identity.ts';
import { periodicStandbyCheck } from '../http/request/standby-checks.ts';
import { answerRemote } from '../http/routes/agents.ts';
import { serve } from '../http/server.ts';
import { SignIn } from '../http/sessions/sign-in.ts';
import { procedureDriver } from './procedure-driver.ts';
import { rebootDriver } from './reboot-driver.ts';
import type { StartedNode } from './start-node.ts';

/** How long a node that has stopped waits for its last alerts to be delivered. */
const lastAlertsMs = 5000;

/** @returns The daemon's exit code. */
export async function serveAndRun(configuration: DaemonConfiguration, started: StartedNode): Promise<number> {
  const { version, daemon, timeZone, messaging, networkFile, selfFencing, history, isQuorum } = started;
  const { metrics, log, dialer, consolePeers, answers, disk, hostNames } = started;
  const { node: self, cluster } = configuration;
  const { node } = daemon;
  const { socketGroup } = configuration;
  const identity = await Identity.create({
    ownUid: process.getuid?.() ?? 0,
    now: () => systemClock.now(),
  });
  const passwords = new Passwords({ group: socketGroup, groupsOf: (user) => identity.groupsOf(user) });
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
      record: (...entry) => record('sites', ...entry),
    }));
  if (site !== undefined) daemon.afterTurn(() => site.check());
  const shutDown = (reason: string): void => {
    const leave = (): void => daemon.give({ type: 'shutDown', reason });
    if (site === undefined) leave();
    else void site.whenPinned().then(leave);
  };
  const overrides = new QuorumOverrideRecorder({
    agentState: agentStateDirectory(),
    hasQuorum: () => node.controller.state.quorum === 'held',
    generation: () => node.messagingStatus(daemon.now()).memory.base.generation,
    onError: (error) =>
      log.warn({ event: 'record.failed', err: error }, 'could not record the quorum override for agents'),
  });
  daemon.afterTurn(() => overrides.afterTurn());
  const jobs = new JobRunner({
    node,
    timeZone,
    log,
    places: started.places,
    run: daemon.runCommand,
    wall: () => daemon.wall(),
    request: (request) => daemon.request(request),
    record: (...entry) => record('node', ...entry),
  });
  const ofBackups: Pick<Backend, 'node' | 'request' | 'record'> = {
    node,
    request: (request) => daemon.request(request),
    record: (...entry) => record('node', ...entry),
  };
  const backupKey = new BackupKeyKeeper(ofBackups);
  const backups = new BackupRunner({
    ...ofBackups,
    timeZone,
    now: () => daemon.now(),
    wall: () => daemon.wall(),
    site: { places: started.places, run: daemon.runCommand },
    run: (...task) => started.tasks.backUp(...task),
    shell: started.shell,
  });
  const versions = await VersionHost.open({
    node,
    state: configuration.state,
    now: () => daemon.now(),
    wall: () => daemon.wall(),
    timeZone,
    request: (request) => daemon.request(request),
    record: (...entry) => record('node', ...entry),
    tasks: started.tasks,
    transfer: started.transfer,
    reloader: started.reloader,
    healthCheck: driverPath(started.places, 'health-check'),
  });
  const backend: Backend = {
    get cluster() {
      return networkFile.clusterName;
    },
    answers,
    reloadBackupKey: () => backupKey.announce(),
    createVersion: (request) => versions.create(request),
    services: { run: (...args) => serviceCommands.run(...args) },
    predict: (query, cib, present) => daemon.predict(query, cib, present),
    get status() {
      return status;
    },
    node,
    now: () => daemon.now(),
    wall: () => daemon.wall(),
    timeZone,
    request: async (request) => {
      const isClusterStop = request.type === 'setAttributes' && requestsClusterStop(request.values);
      if (isClusterStop) await site?.whenPinned();
      if (request.type === 'cleanFencingHistory')
        await Promise.all(rebootDismissals(node.cib, request.target).map((one) => daemon.request(one)));
      if (request.type === 'cleanUp' && !request.isWhole) await jobs.dismiss(request.resource);
      overrides.beforeRequest(request);
      return daemon.request(request);
    },
    events: daemon.events,
    afterTurn: (listener) => daemon.afterTurn(listener),
    shutDown: () => shutDown('requested through the API'),
    identify: (incoming, claimed) => identity.callerOf(incoming?.socket, claimed),
    record: (...entry) => record('access', ...entry),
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
    deviceProblem: () => messaging.deviceProblem,
    certificateProblem: () => consoleHost.certificateProblem,
    interruptions: () => started.availability.interruptions,
    waits: () => started.availability.waits,
    wasInService: (name) => started.availability.wasInService(name),
    sessions: consolePeers,
    signIn: new SignIn({
      keys: () => readKeys(configuration.key),
      now: () => daemon.wall(),
      revocations: () => consolePeers.revocations,
      revoke: (what) => consolePeers.revokeSoon(what),
      random: () => randomBytes(16).toString('base64url'),
      byPassword: (user, password, from) => passwords.principal({ user, password, from }),
    }),
  };
  const status = new SharedStatus(backend, daemon.events);
  const clusterMetrics = createClusterMetrics({
    own: metrics,
    cluster: () => backend.cluster,
    status: () => backend.status.current(),
    resilience: () => status.resilience.current('background'),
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
        release: version,
        acceptsPasswords: () => passwords.areTaken,
        may: () => consoleHost.may,
      };
      const served = await serve(createConsoleApp(backend, facts), socket);
      return () => served.close();
    },
    nodes: () => nodeAddresses(backend),
    peers: consolePeers,
    log,
  });
  const serviceCommands = new ServiceCommands(backend);
  daemon.answerRemote = (remote, call) => answerRemote(backend, remote, call);
  const server = await serve(createApp(backend), { path: configuration.socket, ...defined({ group: socketGroup }) });
  log.info({ event: 'daemon.scheduling' }, `messaging thread scheduling: ${messaging.scheduling}`);

  onStopRequest(shutDown);
  const localData = await LocalDataMarks.open(configuration.state, {
    node,
    publish: (update) => daemon.request(update),
    failed: (err) => log.warn({ event: 'readiness.failed', err }, 'cannot record which services have local data'),
  });
  daemon.afterTurn(() => localData.update());
  const health = new HealthReporter({
    self,
    disk,
    nameProblems: () => hostNames.resolver.problems,
    pendingRestart: () => pendingRestart(started.packages),
    run: history.run,
    fullRunDirectory: () => firstFullDirectory([started.addresses.agentState, configuration.run]),
    linkTrackingProblem: () => addresses.problem,
    networkFindings: () => networkFindings(self, networkProblemsOf(backend)),
    cib: () => node.cib,
    publish: (update) => daemon.request(update),
    record: (...entry) => record('node', ...entry),
  });
  const resilience = new ResilienceReporter({
    node,
    resilience: status.resilience,
    publish: (update) => daemon.request(update),
  });
  const replicas = new ReplicaReporter({
    node,
    report: () => status.current(),
    publish: (update) => daemon.request(update),
  });
  const units = new UnitSupervisor({
    sources: backend,
    places: started.places,
    run: daemon.runCommand,
    suspect: (input) => daemon.give(input),
    log,
  });
  const readiness = new ReadinessReporter({
    sources: backend,
    units,
    localData,
    sockets: started.socketFinder,
    places: started.places,
    runDirectory: configuration.run,
    runtimes: runtimesIn(configuration.state),
    deviceProblem: () => messaging.deviceProblem,
    request: backend.request,
    log,
  });
  const restartChecks = new RestartChecks({
    self: node.self,
    cib: () => node.cib,
    run: (primitives) => started.standbyChecks.commandFailures(primitives),
    publish: (values) => backend.request(factRequest(node.self, values)),
    failed: (err) => log.warn({ event: 'readiness.failed', err }, 'could not run the standby checks'),
  });
  const checks = [
    ...restartChecks.periodicChecks,
    ...versions.periodicChecks,
    started.preparer.periodicCheck,
    started.inventory.periodicCheck,
    readRoleCheck(node, backend.request),
    ...certificateWatch({
      node,
      sockets: started.socketFinder,
      publish: backend.request,
      failed: (err) => log.warn({ event: 'readiness.failed', err }, 'could not read the certificates of the services'),
    }),
    failureDateCheck(backend),
    units.periodicCheck,
    periodicStandbyCheck(backend, log),
    procedureReporter(backend),
    jobs.periodicCheck,
    backups.periodicCheck,
    backupKey.periodicCheck,
    serviceReporter({ node, wall: backend.wall, report: () => status.current(), publish: backend.request }),
    procedureDriver(backend, started.tasks, log),
    alertCheck(node, resilience),
    alertCheck(node, replicas),
    rebootDriver({ backend, ownChecks: () => started.standbyChecks.fresh(), log }),
  ];
  const addresses = new AddressTracker({
    ...started.addresses,
    node,
    wall: backend.wall,
    timeZone: backend.timeZone,
    request: backend.request,
    record: (...entry) => record('node', ...entry),
  });
  // Arm the watchdog before any resource can start, but after all other setup, during which nothing could feed it. If
  // that fails, the node must not start.
  await selfFencing.begin(node, () => messaging.isQuorumHeldNow());
  history.begin();
  daemon.afterTurn(() => started.availability.update());
  daemon.afterTurn(() => started.inventory.update());
  daemon.afterTurn(() => units.update());
  daemon.afterTurn(() => readiness.update());
  const stopChecks = runWhileNeeded(daemon, checks);
  daemon.afterTurn(() => addresses.update());
  const done = daemon.run();
  health.start();
  log.info({ event: 'daemon.ready', pid: process.pid }, `${self} of cluster ${cluster} is up`);
  void consoleHost.begin();
  void notify(log, 'READY=1', `STATUS=node ${self} of cluster ${cluster}`);
  const { exitCode, reason, needsWatchdog } = await done;
  health.stop();
  readiness.stop();
  stopChecks();
  jobs.close();
  backups.close();
  addresses.stop();
  hostNames.resolver.close();
  site?.close();
  log[exitCode === 0 ? 'info' : 'error']({ event: 'daemon.stopped', exitCode }, reason);
  if (exitCode !== 0) process.stderr.write(`systoled: ${reason}\n`);
  void notify(log, 'STOPPING=1');
  await selfFencing.end(exitCode === 0 && !needsWatchdog, reason);
  await daemon.finishAlerts(lastAlertsMs);
  // After a failure, the daemon is restarted, which must not be delayed.
  if (exitCode === 0) await units.close();
  server.close();
  answers.close();
  const { procedure } = node.cib.status;
  if (procedure?.node === self && ['remove', 'replace'].includes(procedure.kind))
    await consoleHost
      .retire()
      .catch((error: unknown) => log.error({ event: 'console.failed', err: error }, 'cannot stop the console'));
  consoleHost.close();
  consolePeers.close();
  await daemon.finishSaves(history.close().then(() => started.availability.close()));
  await daemon.close();
  return exitCode;
}

async function notify(log: Logger, ...args: readonly string[]): Promise<void> {
  const { problem } = await notifySupervisor(...args);
  if (problem !== undefined) log.warn({ event: 'supervisor.failed' }, problem);
}
