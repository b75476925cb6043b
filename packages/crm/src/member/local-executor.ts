/**
 * Executes the DC's commands on this node, and forwards them to the remote nodes that this member holds.
 *
 * A node that was paused may still believe that it has quorum after another partition has taken over. An operation that
 * can activate a resource therefore starts only if quorum is held at that instant, and is refused otherwise.
 */
import { mustRunOnce, recoveryClass } from '@systole/cib';
import type { CrmOptions, RemoteCommand } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { Perform } from '../contract/messages.ts';
import { agentName } from '../contract/transition-action.ts';
import { isAnyNodeLost } from '../status/conflicting-starts.ts';
import { runsNothing } from '../status/may-run.ts';
import { nodeState } from '../status/node-state.ts';
import { mayActivate } from '../status/operations.ts';
import { holderOf, remoteTerm } from '../status/remote-nodes.ts';
import type { GracefulLeave } from './graceful-leave.ts';
import type { LocalNodeState } from './local-node-state.ts';
import type { LocalQuorum } from './local-quorum.ts';
import { MigrationCommands } from './migration-commands.ts';
import { parseCommand } from './parse-command.ts';

interface Dependencies {
  readonly options: CrmOptions;
  readonly quorum: LocalQuorum;
  readonly localState: LocalNodeState;
  readonly gracefulLeave: GracefulLeave;
  /** Called for a command to a remote node that no member holds, and that therefore will never have a result. */
  readonly undeliverable: (operationId: string) => void;
}

export class LocalExecutor {
  readonly #context: CrmContext;
  readonly #deps: Dependencies;
  readonly #migrationCommands = new MigrationCommands();

  constructor(context: CrmContext, deps: Dependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  /** The reason, if any, why an operation must not start on this node now. */
  refusalOf(operation: string, resource: string): string | undefined {
    const cib = this.#context.cib();
    if (!mayActivate(operation) || this.#deps.quorum.mayStart(cib, operation)) return undefined;
    if (!mustRunOnce(recoveryClass(cib.configuration, resource))) return undefined;
    return this.#deps.quorum.state === 'held'
      ? 'the membership is changing'
      : `quorum is ${this.#deps.quorum.state} on this node`;
  }

  /** Handles a delivered command from the DC. Every member sees every command, and acts only on its own. */
  perform(message: Perform): void {
    this.#dispatch(message);
    if (message.action.operation !== 'migrate_to') return;
    this.#migrationCommands.keep(message, this.#context.cib());
    this.expectArrival(message);
  }

  /** Executes a command for this node, or forwards one to a remote node that this member holds. */
  run(node: string, order: RemoteCommand): void {
    if (node === this.#deps.options.self) this.#context.emit(order);
    else if (holderOf(this.#context.cib(), node) === this.#deps.options.self)
      this.#context.emit({ type: 'relay', node, term: remoteTerm(this.#context.cib(), node)?.term ?? '', order });
  }

  /**
   * Prepares the target of a migration, because the resource's parameters may have changed by the time the target acts
   * on it.
   */
  expectArrival(message: Perform): void {
    const { target } = message.action;
    if (target === undefined || target === message.to) return;
    const request = parseCommand(message, undefined);
    if (request.type === 'execute') this.run(target, { type: 'expectArrival', request });
  }

  /**
   * Repeats open migrations for a target that has joined. Every member that knows them does so; the DC's copy is then
   * delivered before its next command.
   */
  repeatMigrations(target: string): void {
    for (const order of this.#migrationCommands.towards(target, this.#context.cib()))
      this.#context.post({ ...order, type: 'migrating' });
  }

  #dispatch(message: Perform): void {
    const { to, operationId, action } = message;
    const { self } = this.#deps.options;
    if (nodeState(this.#context.cib(), to)?.isRemote !== true) {
      if (to === self) this.#performHere(message);
      return;
    }
    const holder = holderOf(this.#context.cib(), to);
    if (holder === undefined) this.#deps.undeliverable(operationId);
    if (holder !== self) return;
    const order = parseCommand(message, this.refusalOf(action.operation, action.resource ?? ''));
    if (order.type === 'refused') {
      const term = remoteTerm(this.#context.cib(), to)?.term ?? '';
      this.#context.post({ type: 'relayed', node: to, term, message: order });
    } else if (order.type !== 'leave') this.run(to, order);
  }

  /**
   * Nodes that have not seen this run of the daemon still trust its watchdog, so it must never run anything that depends
   * on that. The policy engine plans no such start, unless the node's attribute has been deleted.
   */
  #refusalWithoutWatchdog({ action }: Perform): string | undefined {
    if (this.#deps.options.isWatchdogMissing !== true || !mayActivate(action.operation)) return undefined;
    const isStateless = recoveryClass(this.#context.cib().configuration, action.resource ?? '') === 'stateless';
    return isStateless || runsNothing(agentName(action) ?? {}) ? undefined : 'its watchdog device is missing';
  }

  #performHere(message: Perform): void {
    const { operation, resource = '' } = message.action;
    const order = parseCommand(message, this.#refusalWithoutWatchdog(message) ?? this.refusalOf(operation, resource));
    if (order.type === 'leave') this.#deps.gracefulLeave.go('its resources are stopped', true);
    else if (order.type === 'refused') this.#context.post(order);
    else {
      if (
        order.type === 'execute' &&
        mayActivate(order.operation) &&
        isAnyNodeLost(this.#context.cib(), this.#deps.options.self)
      )
        this.#deps.localState.beginsAlone({ resource: order.resource, operation: order.operation });
      this.#context.emit(order);
    }
  }
}
