/**
 * Enforces one caller's permissions on this node. With `enable-acl=true`, everything that the caller reads or requests
 * is checked against the ACLs in the configuration (`@systole/cib`). Otherwise anyone who can open the socket has full
 * access. Root and the cluster user are never restricted. Actions and refusals are logged with the caller's name.
 */
import { type NetworkChange, type RequestKind, type StatusReport } from '@systole/api';
import {
  type AccessRequest,
  applyChange,
  type Change,
  checkAccess,
  hasWritePermission,
  type Cib,
  clusterStopAttribute,
  isAclEnabled,
  maskCommandLine,
  maskSecrets,
  type ProcedureOutcome,
  proceduresIn,
  readableCib,
  refusalText,
  resourceIdOf,
  withOutcomes,
  withProcedures,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import { defined } from '@systole/kernel';
import type { NodeRequest, ClusterQuery } from '@systole/node';
import { isDriven, restrictedUserOf } from '@systole/procedures/driven-record';
import { changesRefused } from '@systole/status/disk-problems';
import type { Backend, Caller } from './backend.ts';
import { type Body, refusalOfTrial } from './body.ts';
import { refusalOfRestart } from './failing-restart.ts';
import { visibleNames, withoutHistories } from './visible-names.ts';

export class CallerAccess {
  readonly caller: Caller;
  readonly #backend: Backend;
  #judged: { readonly cib: Cib; readonly readsAll: boolean } | undefined;

  readonly #mayQuote: boolean;

  constructor(backend: Backend, caller: Caller, mayQuote = true) {
    this.#mayQuote = mayQuote;
    this.#backend = backend;
    this.caller = caller;
  }

  /** Whether ACLs apply to this caller. */
  get isBound(): boolean {
    return !this.caller.isPrivileged && isAclEnabled(this.#backend.node.cib.configuration);
  }

  /** Whether the caller may read the whole CIB. */
  get readsAll(): boolean {
    if (!this.isBound) return true;
    const { cib } = this.#backend.node;
    if (this.#judged?.cib !== cib)
      this.#judged = { cib, readsAll: checkAccess(cib, this.caller, readAll) === undefined };
    return this.#judged.readsAll;
  }

  /** Whether the caller may change the whole CIB, and therefore see all its secrets. */
  get writesAll(): boolean {
    return this.whyNot({ type: 'all', right: 'write', what: 'write all' }) === undefined;
  }

  /** Whether the caller may see what a failed operation has printed. The rule is that for logs. */
  get readsOutput(): boolean {
    return this.#mayQuote && this.writesAll;
  }

  /** The same caller, in a read-only session or for a report that will be shared. */
  withoutOutput(): CallerAccess {
    return new CallerAccess(this.#backend, this.caller, false);
  }

  /** Whether the caller's roles have any write permission. */
  get writesAnything(): boolean {
    return !this.isBound || hasWritePermission(this.#backend.node.cib.configuration.acls, this.caller);
  }

  /** The CIB, filtered by the caller's permissions. */
  cib(): Cib {
    const { cib } = this.#backend.node;
    if (!this.isBound) return cib;
    // No permission can select a procedure, which may describe any part of the configuration. Users see their own.
    const { readsAll, caller } = this;
    const procedures = proceduresIn(cib.status).filter(
      (one) => readsAll || restrictedUserOf(one)?.user === caller.user,
    );
    const isMasked = procedures.length > 0 && !this.writesAll;
    const readable = readableCib(cib, caller);
    const { jobs: _jobs, copies: _copies, ...status } = readable.status;
    return withProcedures(
      withOutcomes(readsAll ? readable : { ...readable, status }, this.outcomes()),
      isMasked ? maskSecrets(procedures) : procedures,
    );
  }

  /** The outcomes of procedures. A restricted caller sees only their own. */
  outcomes(): readonly ProcedureOutcome[] {
    const { outcomes = [] } = this.#backend.node.cib.status;
    return this.readsAll ? outcomes : outcomes.filter(({ user }) => user === this.caller.user);
  }

  /** The current configuration, filtered by the caller's permissions. */
  configuration(): Cib['configuration'] {
    const { cib } = this.#backend.node;
    return this.readsAll ? cib.configuration : readableCib(withoutHistories(cib), this.caller).configuration;
  }

  /** The resources that the caller may not read. */
  hiddenNames(): ReadonlySet<string> {
    if (this.readsAll) return new Set();
    const { resources, nodes } = visibleNames(this.#backend.node.cib, this.caller);
    const all = this.#backend.status.report().resources.map(({ id }) => resourceIdOf(id));
    return new Set(all).difference(resources).difference(nodes);
  }

  /** An earlier configuration, filtered by the current ACLs. */
  earlier(configuration: Cib['configuration']): Cib['configuration'] {
    const { cib } = this.#backend.node;
    if (!this.isBound) return configuration;
    return readableCib({ ...cib, configuration }, this.caller, cib.configuration.acls).configuration;
  }

  /** Why the request would be denied. Used for plans, so nothing is logged. */
  whyNot(accessRequest: AccessRequest): string | undefined {
    const refused = this.isBound ? checkAccess(this.#backend.node.cib, this.caller, accessRequest) : undefined;
    return refused === undefined ? undefined : refusalText(this.caller, refused);
  }

  /** Returns and logs the refusal, or returns undefined if the request is allowed. */
  refusal(accessRequest: AccessRequest): Extract<Answer, { ok: false }> | undefined {
    if (!this.isBound) return undefined;
    const refused = checkAccess(this.#backend.node.cib, this.caller, accessRequest);
    if (refused === undefined) return undefined;
    const { user } = this.caller;
    const message = refusalText(this.caller, refused);
    this.#backend.record('warn', 'access.refused', message, { user });
    return { ok: false, code: 'permission', message, details: { user, ...refused } };
  }

  /** Requires full read access, for data that cannot be filtered: events, transitions and the change history. */
  refusalToReadAll(what: string): Extract<Answer, { ok: false }> | undefined {
    return this.refusal({ type: 'all', right: 'read', what });
  }

  /** Returns undefined if the main thread may process the body. */
  refusalOfTrial(kind: RequestKind, body: Body): ReturnType<typeof refusalOfTrial> {
    return refusalOfTrial(this.#backend, kind, body);
  }

  /** Like `status()`, but may wait briefly under load. Concurrent callers who may read everything receive the same object. */
  async currentStatus(): Promise<StatusReport> {
    if (!this.readsOutput) await this.#backend.status.ready();
    else {
      const report = await this.#backend.status.current({ hasOutput: true });
      // The permissions may have changed during the wait.
      if (this.readsOutput) return report;
    }
    return this.status();
  }

  /** The status, restricted to the nodes and resources that the caller may read. */
  status(): StatusReport {
    const { cib } = this.#backend.node;
    if (this.readsAll) return this.#backend.status.report({ hasOutput: this.readsOutput });
    const { resources, nodes, services } = visibleNames(cib, this.caller);
    const isKnown = (id: string): boolean => resources.has(resourceIdOf(id));
    const isVisible = ({ resource }: { readonly resource: string }): boolean => isKnown(resource);
    const text = `${this.caller.user} is shown only what the roles allow; there may be more`;
    return this.#backend.status.part(
      ({ procedure, concurrent: _concurrent, quorumEnding, ...report }) => ({
        ...report,
        nodes: report.nodes
          .filter(({ name }) => nodes.has(name))
          .map((node) => ({ ...node, ...defined({ unitHazards: node.unitHazards?.filter(isVisible) }) })),
        // The name of a part may come from a hidden parameter.
        resources: report.resources.filter(({ id }) => isKnown(id)).map(({ partOf: _partOf, ...row }) => row),
        failures: report.failures.filter(isVisible),
        fencing: report.fencing.filter(({ target }) => nodes.has(target)),
        ...defined({
          // A procedure that the daemons drive names and defines resources.
          procedure: isDriven(procedure) ? undefined : procedure,
          quorumEnding: quorumEnding && { ...quorumEnding, stops: quorumEnding.stops.filter(isVisible) },
          outdatedCopies: report.outdatedCopies?.filter(isVisible),
          versions: report.versions?.filter(({ service, node }) => isKnown(service) && nodes.has(node)),
          certificates: report.certificates?.filter(({ service, node }) => isKnown(service) && nodes.has(node)),
          jobs: report.jobs?.filter(isVisible),
          backups: report.backups?.filter(({ service }) => isKnown(service)),
          moving: report.moving?.filter(isVisible),
          degraded: report.degraded?.filter(isVisible),
          hotStandbys: report.hotStandbys?.filter(isKnown),
          rollingRestarts: report.rollingRestarts?.filter(isVisible),
          impairedStandbys: report.impairedStandbys?.filter(isVisible).map((row) => ({
            ...row,
            waitsFor: row.waitsFor.map((name) => (isKnown(name) ? name : 'another service')),
          })),
          reachability: report.reachability?.filter(({ service, node }) => isKnown(service) && nodes.has(node)),
          ranTwice: report.ranTwice?.filter(isVisible),
          // The reason may name another resource.
          withheldFencing: report.withheldFencing
            ?.filter(isVisible)
            .map((row) => ({ ...row, reason: 'the failure comes from the configuration' })),
        }),
        transition: withoutRunning(report.transition),
        messages: [{ level: 'warning', text }],
        isPartial: true,
      }),
      isKnown,
      services,
    );
  }

  /**
   * Explains why a change conflicts with the CIB. A restricted caller learns the path of the conflict, but not its
   * content.
   */
  conflict(change: Change): Extract<Answer, { ok: false }> | undefined {
    const applied = applyChange(this.#backend.node.cib, change);
    if (applied.ok) return undefined;
    const path = applied.error[0]?.path ?? '?';
    if (this.isBound && applyChange(this.cib(), change).ok) {
      const message = `${this.caller.user} may not change ${path}, because the roles hide part of it`;
      this.#backend.record('warn', 'access.refused', message, { user: this.caller.user });
      return { ok: false, code: 'permission', message };
    }
    const message = `the configuration has changed in the meantime: ${path} is not what the change expects`;
    return { ok: false, code: 'conflict', message, ...(this.isBound ? {} : { details: { conflicts: applied.error } }) };
  }

  /** Forwards a request to the node under the caller's name, replacing any name in the request. */
  async request(asked: NodeRequest): Promise<Answer> {
    const { user } = this.caller;
    const answer = await this.#request(attributed(asked, user));
    if (!answer.ok && (answer.code === 'refused' || answer.code === 'invalid'))
      this.recordRefusal(`${describeRequest(asked)}: ${answer.message}`);
    return answer;
  }

  /** Logs a refusal that was not decided by the roles. */
  recordRefusal(reason: string): void {
    const { user } = this.caller;
    this.#backend.record('warn', 'access.refused', `refused for ${user}: ${reason}`, { user });
  }

  async #request(request: NodeRequest): Promise<Answer> {
    const misfit = this.isBound && request.type === 'change' ? this.conflict(request.change) : undefined;
    if (misfit !== undefined) return misfit;
    const accessRequest = this.#accessNeeded(request);
    const refused = accessRequest && this.refusal(accessRequest);
    if (refused !== undefined) return refused;
    if (isLogged(request)) {
      const { user } = this.caller;
      this.#backend.record('info', 'access.used', `${user}: ${describeRequest(request)}`, { user });
    }
    const lost = request.type === 'change' ? changesRefused(this.#backend) : undefined;
    if (lost !== undefined)
      return {
        ok: false,
        code: 'refused',
        message: `nothing was changed: ${lost}; free some space or repair the disk`,
      };
    const answer = (await refusalOfRestart(this.#backend, request)) ?? (await this.#backend.request(request));
    if (answer.ok || answer.code !== 'conflict' || !this.isBound) return answer;
    return { ok: false, code: answer.code, message: answer.message };
  }

  /** Returns undefined if a change conflicts with the CIB, which the node then reports. */
  #accessNeeded(request: NodeRequest): AccessRequest | undefined {
    switch (request.type) {
      case 'change': {
        const applied = applyChange(this.#backend.node.cib, request.change);
        return applied.ok ? { type: 'change', after: applied.value } : undefined;
      }
      case 'setAttributes':
        return { type: 'attributes', node: request.node, names: Object.keys(request.values) };
      case 'cleanUp': {
        const { resource, node } = request;
        return { type: 'cleanUp', ...defined({ resource, node }) };
      }
      case 'gather':
        if (
          [
            'takeover',
            'console',
            'service',
            'reload',
            'replicationLogin',
            'backupKey',
            'restartCheck',
            'version',
            'logs',
          ].includes(request.question.what)
        )
          return { type: 'all', right: 'write', what: describeRequest(request) };
        return { type: 'all', right: 'read', what: describeRequest(request) };
      case 'findDevices':
        return { type: 'all', right: 'read', what: describeRequest(request) };
      default:
        return { type: 'all', right: 'write', what: describeRequest(request) };
    }
  }
}

/** Removes the running and waiting actions, which name resources. */
const withoutRunning = ({
  running: _running,
  waiting: _waiting,
  remaining: _remaining,
  ...rest
}: StatusReport['transition']): StatusReport['transition'] => rest;

const readAll: AccessRequest = { type: 'all', right: 'read', what: 'read all' };

/** Requests that are logged here, because neither the change history nor the fencing history records their user. */
const loggedRequests: ReadonlySet<NodeRequest['type']> = new Set([
  'cleanUp',
  'markFailed',
  'testAlerts',
  'confirmDown',
  'readmit',
  'cleanFencingHistory',
  'trustDevice',
  'quorumProceed',
  'quorumForce',
  'rotateKey',
  'changeNetwork',
  'fence',
]);

/** Agents set attributes constantly, so only these, which fence or evacuate a node, are logged. */
const nodeCommands: ReadonlySet<string> = new Set([
  'terminate',
  'standby',
  'maintenance',
  'shutdown',
  clusterStopAttribute,
]);

const isLogged = (request: NodeRequest): boolean =>
  request.type === 'setAttributes'
    ? Object.keys(request.values).some((name) => nodeCommands.has(name))
    : loggedRequests.has(request.type);

function attributed(request: NodeRequest, user: string): NodeRequest {
  if (request.type !== 'change') return 'user' in request ? { ...request, user } : request;
  const { command, origin } = request;
  return {
    ...request,
    user,
    ...(command !== undefined && { command: maskCommandLine(command) }),
    ...(origin?.type === 'service' &&
      origin.run && { origin: { ...origin, run: { ...origin.run, command: maskCommandLine(origin.run.command) } } }),
  };
}

const queryDescriptions: Readonly<Record<ClusterQuery['what'], string>> = {
  service: 'check the nodes for a service command',
  replicationLogin: 'read the replication password',
  backupKey: 'read the backup key',
  restartCheck: 'check whether a database would start again',
  reload: 'reload a service',
  version: 'read the files of a service',
  events: 'read the events of all nodes',
  files: 'read the files of all nodes',
  inputs: 'list the stored policy engine inputs of all nodes',
  input: 'read the input of a transition',
  console: 'revoke console sessions',
  directors: 'read the state of load balancers',
  logs: 'read the logs of resources',
  likeness: 'compare the nodes',
  probes: 'test whether ARP probes pass',
  standby: 'run the standby checks',
  remote: 'check whether the members can reach a remote node',
  takeover: 'take over the cluster from Pacemaker',
};

function describeChange(change: NetworkChange): string {
  if (change.type === 'rename') return `rename the cluster to ${change.name}`;
  if (change.type === 'addNode') return `add ${change.name} to the cluster`;
  if (change.type === 'setQuorum') return 'change the quorum settings';
  return change.type === 'removeNode' ? `remove ${change.name} from the cluster` : 'change the links of the cluster';
}

export function describeRequest(request: NodeRequest): string {
  switch (request.type) {
    case 'change':
      return 'change the configuration';
    case 'setAttributes':
      return `set attributes of ${request.node}: ${Object.keys(request.values).join(', ')}`;
    case 'cleanUp':
      return `clean up ${request.resource ?? 'all resources'}${request.node === undefined ? '' : ` on ${request.node}`}`;
    case 'markFailed':
      return `mark ${request.resource} on ${request.node} as failed`;
    case 'fence':
      return `fence ${request.target} (${request.action})`;
    case 'confirmDown':
      return `declare that ${request.target} is down`;
    case 'readmit':
      return `readmit ${request.node}`;
    case 'askDevice':
      return `query the fence device ${request.device}`;
    case 'findDevices':
      return `list the devices that can fence ${request.target}`;
    case 'gather':
      return queryDescriptions[request.question.what];
    case 'testAlerts':
      return `send a test to the recipients of ${request.alert ?? 'all alerts'}`;
    case 'trustDevice':
      return 'trust a fence device';
    case 'cleanFencingHistory':
      return 'clear the fencing history';
    case 'quorumProceed':
      return 'stop waiting for absent nodes';
    case 'quorumForce':
      return 'let this partition act without the absent nodes';
    case 'changeNetwork':
      return describeChange(request.change);
    case 'rotateKey':
      return `change the cluster key${request.without.length === 0 ? '' : ` without ${request.without.join(', ')}`}`;
  }
}

/** Like a log, the output of a job requires full read access. */
