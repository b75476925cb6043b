/** The machines that the operator regards as the cluster, and the manual work of putting one in or taking one out. */
import { joiningNote, type SharedSettings } from '@systole/api';
import { changeMember, type MemberRequest, planMemberChange } from '@systole/procedures/members';
import { firstMachines } from '../plan/machine-numbers.ts';
import { foundersOf } from '../plan/settings.ts';
import { joinedFile, sharedOf } from '../world/machines/configuration-file.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { hostOf } from '../world/network/network.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import { type CommandOptions, Terminal, type TerminalParts } from './terminal.ts';

export interface RosterParts extends TerminalParts {
  /** A member's machine on which to run the next command, if any has a running daemon. */
  readonly someMachine: () => number | undefined;
}

/** How long the nodes may lack quorum after the faults, before the operator tells them to proceed, and forces it. */
const PROCEED_AFTER_MS = 20_000;
const FORCE_AFTER_MS = 30_000;

export class Roster {
  readonly #parts: RosterParts;
  readonly members: Set<number>;
  /** The `nodelist` of `corosync.conf`. Corosync ignores all other machines. */
  readonly corosyncNodes: Set<number>;
  /** The machines on which the operator has overridden quorum. */
  readonly overriddenOn = new Set<number>();
  quietAt = Infinity;

  constructor(parts: RosterParts) {
    this.#parts = parts;
    this.members = new Set(firstMachines(foundersOf(parts.plan.settings)));
    this.corosyncNodes = new Set(this.members);
  }

  terminal(machine = this.#parts.someMachine()): Terminal | undefined {
    return machine === undefined ? undefined : new Terminal(this.#parts, machine);
  }

  /** `cluster add`, `replace` or `remove`. */
  changeMember(
    terminal: Terminal,
    {
      kind,
      node,
      mayDrain,
    }: { readonly kind: MemberRequest['kind']; readonly node: number; readonly mayDrain: boolean },
    options: CommandOptions = {},
  ): Procedure<boolean> {
    const needsAddresses = kind !== 'remove' && this.#parts.plan.settings.corosync !== true;
    const links = needsAddresses ? (terminal.seen?.settings.links ?? []) : [];
    const request = {
      kind,
      node: machineName(node),
      addresses: links.map(({ id }) => hostOf(node, id).host),
      mayDrain,
    };
    return terminal.command(
      `cluster ${kind} ${request.node}${mayDrain ? ' --drain' : ''}`,
      function* (run) {
        yield* planMemberChange(run, request);
        yield* changeMember(run, request);
      },
      options,
    );
  }

  /** Installs a blank machine, runs `cluster join` on it with a token of the inviter, and starts it. */
  join(node: number, inviter: number, token?: SharedSettings): void {
    const { machines, daemons } = this.#parts;
    const machine = machines.get(node);
    machines.unplug(node);
    machine.disk.reinstall({
      settings: joinedFile(machine, token ?? sharedOf(machines.get(inviter))),
      keys: structuredClone(machines.get(inviter).disk.read('keys')),
      memberNote: joiningNote,
    });
    this.corosyncNodes.add(node);
    daemons.setDowntime(node, 0);
    machines.switchOn(node);
    this.members.add(node);
  }

  /** Follows the advice of the status if all members are present, and all have lost the configuration. */
  acceptLoss(): void {
    const hasLostCib = (id: number): boolean =>
      this.#parts.daemons.of(id)?.daemon.node?.controller.state.loss !== undefined;
    const members = [...this.members];
    const terminal = members.every(hasLostCib) ? this.terminal(members[0]) : undefined;
    if (terminal !== undefined) runProcedure(terminal.request('quorum force', { type: 'quorumForce' }));
  }

  /** Overrides quorum if it has not returned long after the faults, because the machine `absent` is gone. */
  *continueWithout(absent: number, terminal: Terminal): Procedure {
    const { events, daemons, see } = this.#parts;
    const stuckMs = events.now - this.quietAt;
    if (stuckMs < PROCEED_AFTER_MS || ![...this.members].every((id) => daemons.of(id)?.quorum === 'lost')) return;
    const isForced = stuckMs >= FORCE_AFTER_MS;
    see({ type: 'roster', machine: absent, step: 'abandoned', isForced });
    this.overriddenOn.add(terminal.machine);
    if (isForced) yield* terminal.request('quorum force', { type: 'quorumForce' });
    else yield* terminal.request('quorum proceed', { type: 'quorumProceed' });
    yield* sleep(events, 3000);
  }
}
