/**
 * What one caller may ask of this node. With `enable-acl=true` everything that he sees and wants goes through the
 * permissions of the configuration (`@systole/cib`, acl); without it, who may open the socket may do everything. Root
 * and the cluster's own user are never bound. What is done and what is refused is logged with the caller's name.
 */
import { secretsIn, withoutSecrets } from '@systole/language/redaction';
import { baseOf } from '@systole/diagnostics/troubles/names';
import type { NetworkChange, StatusReport } from '@systole/api';
import {
  type AccessRequest,
  applyChange,
  type Change,
  checkAccess,
  type Cib,
  isAclEnabled,
  readableCib,
  refusalText,
  withoutValues,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { NodeRequest, ClusterQuery } from '@systole/node';
import type { Backend, Caller } from './backend.ts';
import { changesRefused } from '@systole/status/disk-problems';
import { visibleNames, withoutHistories } from './visible-names.ts';

export class CallerAccess {
  readonly caller: Caller;
  readonly #backend: Backend;
  #judged: { readonly cib: Cib; readonly readsAll: boolean } | undefined;

  constructor(backend: Backend, caller: Caller) {
    this.#backend = backend;
    this.caller = caller;
  }

  /** Permissions count for this caller. */
  get isBound(): boolean {
    return !this.caller.isPrivileged && isAclEnabled(this.#backend.node.cib.configuration);
  }

  /** He may read everything. */
  get readsAll(): boolean {
    if (!this.isBound) return true;
    const { cib } = this.#backend.node;
    if (this.#judged?.cib !== cib)
      this.#judged = { cib, readsAll: checkAccess(cib, this.caller, readAll) === undefined };
    return this.#judged.readsAll;
  }

  /** The CIB as he may see it. */
  cib(): Cib {
    const { cib } = this.#backend.node;
    return this.isBound ? readableCib(cib, this.caller) : cib;
  }

  /** The present configuration as he may see it. */
  configuration(): Cib['configuration'] {
    const { cib } = this.#backend.node;
    return this.readsAll ? cib.configuration : readableCib(withoutHistories(cib), this.caller).configuration;
  }

  /** Resources that he may not read. */
  hiddenNames(): ReadonlySet<string> {
    if (this.readsAll) return new Set();
    const { resources, nodes } = visibleNames(this.#backend.node.cib, this.caller);
    const all = this.#backend.status.report().resources.map(({ id }) => baseOf(id));
    return new Set(all).difference(resources).difference(nodes);
  }

  /** An earlier configuration, by the permissions of today. */
  earlier(configuration: Cib['configuration']): Cib['configuration'] {
    const { cib } = this.#backend.node;
    if (!this.isBound) return configuration;
    return readableCib({ ...cib, configuration }, this.caller, cib.configuration.acls).configuration;
  }

  /** Why he may not, for a plan: nothing is refused yet, so nothing is recorded. */
  whyNot(accessRequest: AccessRequest): string | undefined {
    const refused = this.isBound ? checkAccess(this.#backend.node.cib, this.caller, accessRequest) : undefined;
    return refused === undefined ? undefined : (this.caller.problem ?? refusalText(this.caller, refused));
  }

  /** The refusal, unless he may. */
  refusal(accessRequest: AccessRequest): Extract<Answer, { ok: false }> | undefined {
    if (!this.isBound) return undefined;
    const refused = checkAccess(this.#backend.node.cib, this.caller, accessRequest);
    if (refused === undefined) return undefined;
    const { problem, user } = this.caller;
    const message = problem === undefined ? refusalText(this.caller, refused) : problem;
    this.#backend.record('warn', 'access.refused', message, { user });
    return { ok: false, code: 'permission', message, details: { user, ...refused } };
  }

  /** For what tells of all parts at once: events, transitions, the history of changes. */
  refusalToReadAll(what: string): Extract<Answer, { ok: false }> | undefined {
    return this.refusal({ type: 'all', right: 'read', what });
  }

  /** The same as `status()`, for whoever can wait a moment where much changes in a large cluster. */
  async currentStatus(): Promise<StatusReport> {
    await this.#backend.status.ready();
    return this.status();
  }

  /** The status, with the nodes and resources that he may read. */
  status(): StatusReport {
    const { cib } = this.#backend.node;
    if (this.readsAll) return this.#backend.status.report();
    const { resources, nodes } = visibleNames(cib, this.caller);
    const isKnown = (id: string): boolean => resources.has(baseOf(id));
    const text = `${this.caller.user} is shown only what the roles allow; there may be more`;
    return this.#backend.status.part(
      (report) => ({
        ...report,
        nodes: report.nodes.filter(({ name }) => nodes.has(name)),
        resources: report.resources.filter(({ id }) => isKnown(id)),
        failures: report.failures.filter(({ resource }) => isKnown(resource)),
        fencing: report.fencing.filter(({ target }) => nodes.has(target)),
        ...(report.moving === undefined ? {} : { moving: report.moving.filter(({ resource }) => isKnown(resource)) }),
        ...(report.ranTwice === undefined
          ? {}
          : { ranTwice: report.ranTwice.filter(({ resource }) => isKnown(resource)) }),
        // The reason may name another resource.
        ...(report.withheldFencing === undefined
          ? {}
          : {
              withheldFencing: report.withheldFencing
                .filter(({ resource }) => isKnown(resource))
                .map((row) => ({ ...row, reason: 'the failure comes from the configuration' })),
            }),
        transition: withoutRunning(report.transition),
        messages: [{ level: 'warning', text }],
        isPartial: true,
      }),
      isKnown,
    );
  }

  /** Why a change does not fit the CIB. Who is bound by permissions learns where, but not what is there. */
  conflict(change: Change): Extract<Answer, { ok: false }> | undefined {
    const applied = applyChange(this.#backend.node.cib, change);
    if (applied.ok) return undefined;
    const path = applied.error[0]?.path ?? '?';
    if (this.isBound && applyChange(this.cib(), change).ok) {
      const message = `${this.caller.user} may not change ${path}, of which the roles do not show all`;
      this.#backend.record('warn', 'access.refused', message, { user: this.caller.user });
      return { ok: false, code: 'permission', message };
    }
    const message = `the configuration has changed since: ${path} is not what the change expects`;
    return { ok: false, code: 'conflict', message, ...(this.isBound ? {} : { details: { conflicts: applied.error } }) };
  }

  /** Forwards a request to the node under the caller's name, whatever name it came with. */
  async request(asked: NodeRequest): Promise<Answer> {
    const { user } = this.caller;
    const answer = await this.#request(attributed(asked, user));
    if (!answer.ok && (answer.code === 'refused' || answer.code === 'invalid'))
      this.recordRefusal(`${wordsOf(asked)}: ${withoutSecrets(answer.message, secretsIn(asked))}`);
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
      this.#backend.record('info', 'access.used', `${user}: ${wordsOf(request)}`, { user });
    }
    const lost = request.type === 'change' ? changesRefused(this.#backend) : undefined;
    if (lost !== undefined)
      return { ok: false, code: 'refused', message: `nothing was changed: ${lost}; make room there` };
    const answer = await this.#backend.request(request);
    if (answer.ok || answer.code !== 'conflict' || !this.isBound) return answer;
    return { ok: false, code: answer.code, message: answer.message };
  }

  /** Undefined if a change does not fit the CIB: then the node says so. */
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
        return {
          type: 'cleanUp',
          ...(resource === undefined ? {} : { resource }),
          ...(node === undefined ? {} : { node }),
        };
      }
      case 'gather':
        if (request.question.what === 'takeover' || request.question.what === 'console')
          return { type: 'all', right: 'write', what: wordsOf(request) };
        return { type: 'all', right: 'read', what: wordsOf(request) };
      case 'findDevices':
        return { type: 'all', right: 'read', what: wordsOf(request) };
      default:
        return { type: 'all', right: 'write', what: wordsOf(request) };
    }
  }
}

/** What is being done now names resources. */
const withoutRunning = ({
  running: _running,
  waiting: _waiting,
  ...rest
}: StatusReport['transition']): StatusReport['transition'] => rest;

const readAll: AccessRequest = { type: 'all', right: 'read', what: 'read all' };

/** Requests that leave no user in the history of changes nor in that of fencing. */
const loggedRequests: ReadonlySet<NodeRequest['type']> = new Set([
  'cleanUp',
  'markFailed',
  'testAlerts',
  'confirmDown',
  'readmit',
  'cleanFencingHistory',
  'quorumProceed',
  'quorumForce',
  'rotateKey',
  'changeNetwork',
  'fence',
]);

/** Agents set attributes all the time. These few fence or empty a node. */
const nodeCommands: ReadonlySet<string> = new Set(['terminate', 'standby', 'maintenance', 'shutdown']);

const isLogged = (request: NodeRequest): boolean =>
  request.type === 'setAttributes'
    ? Object.keys(request.values).some((name) => nodeCommands.has(name))
    : loggedRequests.has(request.type);

function attributed(request: NodeRequest, user: string): NodeRequest {
  if (request.type !== 'change') return 'user' in request ? { ...request, user } : request;
  const { command, change } = request;
  if (command === undefined) return { ...request, user };
  // Only new values, which the shell has masked already: it finds its change again by this text.
  const secrets = secretsIn(change.edits.map((edit) => ('value' in edit ? edit.value : undefined)));
  return { ...request, user, command: withoutValues(command, secrets) };
}

const gatheredInWords: Readonly<Record<ClusterQuery['what'], string>> = {
  events: 'read the events of all nodes',
  files: 'read the files of all nodes',
  inputs: 'read which inputs of decisions all nodes keep',
  input: 'read what a transition was decided from',
  console: 'end passes of the console',
  directors: 'read the state of load balancers',
  likeness: 'compare the nodes',
  remote: 'look whether the members reach a remote node',
  takeover: 'take over the cluster of Pacemaker',
};

function changeInWords(change: NetworkChange): string {
  if (change.type === 'rename') return `rename the cluster to ${change.name}`;
  return change.type === 'removeNode' ? `take ${change.name} out of the cluster` : 'change the links of the cluster';
}

function wordsOf(request: NodeRequest): string {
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
      return `let ${request.node} in at once`;
    case 'askDevice':
      return `ask the fence device ${request.device}`;
    case 'findDevices':
      return `look for devices that fence ${request.target}`;
    case 'gather':
      return gatheredInWords[request.question.what];
    case 'testAlerts':
      return `send a test to the recipients of ${request.alert ?? 'all alerts'}`;
    case 'cleanFencingHistory':
      return 'clean the history of fencing';
    case 'quorumProceed':
      return 'end the wait for absent nodes';
    case 'quorumForce':
      return 'let this partition act without the absent nodes';
    case 'changeNetwork':
      return changeInWords(request.change);
    case 'rotateKey':
      return `change the cluster key${request.without.length === 0 ? '' : ` without ${request.without.join(', ')}`}`;
  }
}
