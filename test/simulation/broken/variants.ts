/**
 * Variants of the shipped code that are broken in one place, each of which the laws must catch within so many seeds.
 * `find` stands exactly once in its file; where it does not any more, the list has to follow the code. `seeds` is a bound
 * well above what it took when it was last measured (`took`).
 */
export interface Variant {
  readonly name: string;
  /** Below `packages`. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  /** Where so few plans show it that a search would take thousands of seeds: the one that found it. */
  readonly first?: number;
  readonly seeds: number;
  readonly took: number;
  /** What the clusters must have, in the simulator's words. */
  readonly with?: readonly string[];
}

const fenceDisks = ['--fence-disks'];
const witnessDisk = ['--witness', 'disk'];
const reconfigured = ['--reconfigured'];

const outdated = ['--outdated'];
const devices = ['--devices'];
const alerts = ['--alerts'];
const locks = ['--locks'];

export const variants: readonly Variant[] = [
  {
    name: 'a DC rests after it has cleared failures',
    file: 'crm/src/controller.ts',
    find: 'this.#loop.planAgainAfterwards(clearedCauses.failures);',
    replace: 'break;',
    seeds: 1000,
    took: 254,
    with: reconfigured,
  },
  {
    name: 'locks are shared anew before all kernels have stopped',
    file: 'daemon/src/node/locks/lockspace.ts',
    find: 'if (!participants.every((node) => stopped.has(node))) return undefined;',
    replace: 'if (stopped.size === 0) return undefined;',
    seeds: 20,
    took: 1,
    with: locks,
  },
  {
    name: 'locks are shared without a machine that is merely lost',
    file: 'daemon/src/node/locks/lockspace.ts',
    find: 'if (!participants.every(isHere)) return undefined;',
    replace: "for (const node of participants) if (!isHere(node)) this.ended(node, 'down');",
    seeds: 100,
    took: 2,
    with: locks,
  },
  {
    name: 'no member says whom it has alerted',
    file: 'daemon/src/node/alerts/message-sender.ts',
    find: 'if (this.#here.length > 1) this.#context.emit({',
    replace: 'if (this.#here.length > 100) this.#context.emit({',
    seeds: 600,
    took: 4,
    with: alerts,
  },
  {
    name: 'the next member does not go on with what was to be told',
    file: 'daemon/src/node/alerts/message-sender.ts',
    find: 'seenBy.find((member) => this.#here.includes(member)) === this.#self;',
    replace: 'seenBy[0] === this.#self;',
    seeds: 300,
    took: 2,
    with: alerts,
  },
  {
    name: 'a node that is back is fenced all the same',
    file: 'stonith/src/context/called-off.ts',
    find: 'return hasKeptRules ? against.map(([id]) => id) : [];',
    replace: 'return [];',
    seeds: 300,
    took: 11,
    with: outdated,
  },
  {
    name: 'a later incarnation is a restart, wherever it speaks from',
    file: 'messaging/src/transport/datagram-receiver.ts',
    find: 'if (isExpectedElsewhere || (peer.incarnation > 0 && this.#names.isTaken(peer, header.link, datagram.from))) {',
    replace: 'if (peer.incarnation < 0) {',
    seeds: 300,
    took: 62,
    with: ['--copies'],
  },
  {
    name: 'fencing that failed counts as done',
    file: 'crm/src/controller.ts',
    find: "if (outcome === 'ok') {",
    replace: "if (outcome !== 'x') {",
    seeds: 300,
    took: 2,
  },
  {
    name: 'a node that is lost needs no fencing',
    file: 'crm/src/status/node-state.ts',
    find: "down('member', () => true)(state)",
    replace: "down('down', () => false)(state)",
    seeds: 300,
    took: 1,
  },
  {
    name: 'a change of the configuration is safe as soon as it is agreed',
    file: 'crm/src/replication/message-queue.ts',
    find: "message.type === 'gaveWay' || message.type === 'change') return 'durable'",
    replace: "message.type === 'gaveWay') return 'durable'",
    seeds: 300,
    took: 2,
  },
  {
    name: 'a durable message does not wait for the disks',
    file: 'messaging/src/order/sequencer.ts',
    find: 'order.durable = Math.max(order.durable, this.#durableMark());',
    replace: 'order.durable = Math.max(order.stable, this.#durableMark());',
    seeds: 300,
    took: 40,
  },
  {
    name: 'a start needs no quorum',
    file: 'crm/src/member/local-quorum.ts',
    find: "if (this.#state === 'held') return this.isHeldNow;",
    replace: "if (this.#state !== 'unknown') return true;",
    seeds: 500,
    took: 245,
  },
  {
    name: 'the lease is ignored',
    file: 'messaging/src/quorum/quorum-tracker.ts',
    find: 'if (!this.#context.policy.enough(nodes, this.memory, this.#deviceGranted, decision)) {',
    replace: 'if (nodes.length === 0) {',
    seeds: 600,
    took: 67,
  },
  {
    // Not: that confirmations of the view before count on. Each member of the new view confirmed before it installed it, so
    // before it can have promised to another: the lease ends in time all the same.
    name: 'a confirmation holds ten times as long as the lease',
    file: 'messaging/src/quorum/quorum-tracker.ts',
    find: 'if (this.#context.now - at > this.#context.timing.leaseMs) continue;\n      nodes.push(node);\n      if (at !== forever) this.#leaseEnds = Math.min(this.#leaseEnds, at + this.#context.timing.leaseMs + 1);',
    replace:
      'if (this.#context.now - at > 10 * this.#context.timing.leaseMs) continue;\n      nodes.push(node);\n      if (at !== forever) this.#leaseEnds = Math.min(this.#leaseEnds, at + 10 * this.#context.timing.leaseMs + 1);',
    seeds: 600,
    took: 67,
  },
  {
    name: "frames of another view's order are taken",
    file: 'messaging/src/frame-dispatch.ts',
    find: '!sameTag(frame.view, membership.view.tag) ||',
    replace: '',
    seeds: 500,
    took: 206,
  },
  {
    // Not: that an earlier incarnation of a member counts as the present one. Its departure takes it out of the cluster before.
    name: 'a join does not replace what was known of the node',
    file: 'crm/src/status/node-state.ts',
    find: '    transientAttributes: attributeSet(id, kept(before, attributes)),\n    history,\n',
    replace:
      '    transientAttributes: attributeSet(id, kept(before, attributes)),\n    history: [...history, ...(nodeState(cib, name)?.history ?? [])].filter((each, at, all) => all.findLast(({ id }) => id === each.id) === each || at < 0),\n',
    seeds: 300,
    took: 5,
  },
  {
    name: 'the watchdog is always fed',
    file: 'daemon/src/node/routing/quorum-grace-period.ts',
    find: 'return this.#isQuorate || (!isLost && this.#hasHeldLately);',
    replace: 'return true;',
    seeds: 600,
    took: 120,
  },
  {
    name: "a watchdog's silence proves at once that it has fired",
    file: 'stonith/src/fencing/operation.ts',
    find: "this.#timer('watchdog', this.#around().watchdogMs);",
    replace: "this.#timer('watchdog', 1);",
    seeds: 600,
    took: 5,
  },
  {
    name: "the arbiter's vote outlasts its lease",
    file: 'messaging/src/quorum/quorum-tracker.ts',
    find: 'this.#deviceUntil = sameTag(view, this.#deviceView) ? Math.max(this.#deviceUntil, until) : until;',
    replace:
      'this.#deviceUntil = 20_000 + (sameTag(view, this.#deviceView) ? Math.max(this.#deviceUntil - 20_000, until) : until);',
    seeds: 1000,
    took: 134,
  },
  {
    name: 'what a node leaves running in maintenance is forgotten',
    file: 'crm/src/status/node-state.ts',
    find: "down('down', mayRun)",
    replace: "down('down', () => false)",
    seeds: 1000,
    took: 15,
  },
  {
    name: 'a failure told before the join is undone by it',
    file: 'crm/src/controller.ts',
    find: 'if (join !== undefined) this.#messageQueue.post(join, true);',
    replace: 'if (join !== undefined) this.#messageQueue.post(join);',
    seeds: 1500,
    took: 205,
  },
  {
    name: 'no-quorum-policy=fence only stops',
    file: 'crm/src/controller.ts',
    find: "if (state === 'lost' && before !== 'lost' && !this.#gracefulLeave.isUnderWay) this.#resetIfPolicySaysSo();",
    replace: '',
    seeds: 300,
    took: 37,
  },
  {
    name: 'a view does not wait for the arbiter',
    file: 'messaging/src/quorum/quorum-tracker.ts',
    find: 'const deviceWaitMs = 2000;',
    replace: 'const deviceWaitMs = 0;',
    seeds: 1000,
    took: 170,
  },
  {
    name: 'the checksum of a record is not compared',
    file: 'daemon/src/node/storage/records.ts',
    find: 'Number(length) === content.length && checksum === crc32(content).toString(16);',
    replace: 'Number(length) === content.length && checksum !== undefined;',
    seeds: 300,
    took: 5,
  },
  {
    name: 'a result is entered for the node that hears of it',
    file: 'crm/src/controller.ts',
    find: 'applyMessage(before, from, message, ',
    replace: "applyMessage(before, message.type === 'result' ? this.#options.self : from, message, ",
    seeds: 30,
    took: 1,
  },
  {
    name: 'a message on a disk counts as soon as it is written',
    file: 'stonith/src/disk/fence-by-disk.ts',
    find: "yield { type: 'pause', ms: expected.ms };",
    replace: "yield { type: 'pause', ms: 0 };",
    seeds: 300,
    took: 5,
    with: fenceDisks,
  },
  {
    name: "another's lease on a witness disk is ignored",
    file: 'quorum/src/witness/disk.ts',
    find: 'if (newest === undefined || this.#isStill(newest)) return undefined;',
    replace: 'if (newest !== undefined || newest === undefined) return undefined;',
    seeds: 1000,
    took: 42,
    with: witnessDisk,
  },
  {
    name: 'what runs is stopped as it is configured now',
    file: 'lrm/src/started-with.ts',
    find: 'if (bringsItsOwn(request)) return request;',
    replace: "if (request.operation !== '') return request;",
    seeds: 100,
    took: 3,
    with: reconfigured,
  },
  {
    name: 'what runs is monitored as it is configured now',
    file: 'lrm/src/started-with.ts',
    find: 'if (bringsItsOwn(request)) return request;',
    replace: "if (bringsItsOwn(request) || request.operation === 'monitor') return request;",
    seeds: 100,
    took: 22,
    with: reconfigured,
  },
  {
    name: 'what runs is stopped by the agent that is configured now',
    file: 'lrm/src/started-with.ts',
    find: '    agent: origin.agent,\n',
    replace: '',
    seeds: 100,
    took: 8,
    with: reconfigured,
  },
  {
    name: 'what a resource was started with is forgotten with its history',
    file: 'lrm/src/lrm.ts',
    find: "if (state.agent.class === 'stonith') state.startedWith = undefined;",
    replace: 'state.startedWith = undefined;',
    seeds: 100,
    took: 45,
    with: reconfigured,
  },
  {
    name: 'what a resource was started with is not there for the next daemon',
    file: 'lrm/src/resource.ts',
    find: '...(state.startedWith === undefined ? {} : { startedWith: state.startedWith }),',
    replace: '',
    seeds: 100,
    took: 3,
    with: reconfigured,
  },
  {
    name: 'a clone whose instances are all alike now takes over one that had a number',
    file: 'pe/src/read-status/history-owner.ts',
    find: "if (top.kind === 'clone' && !top.isUnique && hadOwnName(history)) return undefined;",
    replace: '',
    seeds: 300,
    took: 11,
    with: reconfigured,
  },
  {
    name: 'what was renamed starts while it runs under its first name',
    file: 'pe/src/actions/successors.ts',
    find: 'if (removed.length === 0) return;',
    replace: 'if (removed.length >= 0) return;',
    seeds: 300,
    took: 4,
    with: reconfigured,
  },
  {
    name: 'a node whose disk has lost its records counts as any other',
    file: 'quorum/src/base/memory.ts',
    find: 'memory.hasForgotten === true || (hasHistory && memory.lineage === 0)',
    replace: 'false',
    seeds: 600,
    took: 38,
  },
  {
    name: 'a quorum device votes for nodes that lack the newest configuration',
    file: 'quorum/src/base/newest-on.ts',
    find: 'if (newestOn === undefined || goesOnWithout) return true;',
    replace: 'return true;',
    seeds: 600,
    took: 9,
    with: outdated,
  },
  {
    name: 'a quorum device takes a machine for the one that had its name',
    file: 'quorum/src/base/newest-on.ts',
    find: 'lineage >= newestSince ||',
    replace: 'true ||',
    first: 1_003_033,
    seeds: 1,
    took: 1,
  },
  {
    name: 'a quorum device counts a member before the configuration is on its disk',
    file: 'quorum/src/base/newest-on.ts',
    find: 'new Set([...before, ...storedOn])',
    replace: 'new Set([...before, ...members])',
    seeds: 1200,
    took: 556,
    with: devices,
  },
  {
    name: 'a quorum device votes for a view under any number',
    file: 'quorum/src/base/newest-on.ts',
    find: 'return highest >= view.number ? highest : undefined;',
    replace: 'return undefined;',
    seeds: 600,
    took: 55,
    with: devices,
  },
  {
    name: 'a vote of a quorum device that a member passes on counts as noted',
    file: 'messaging/src/heartbeat/heartbeat-receiver.ts',
    find: '!frame.unnoted',
    replace: 'true',
    seeds: 600,
    took: 55,
    with: devices,
  },
  {
    name: 'the target of a migration is forgotten with its source',
    file: 'crm/src/status/open-migrations.ts',
    find: 'if (arrivals.length === 0) return { cib: after, arrivals };',
    replace: 'return { cib: after, arrivals: [] };',
    seeds: 300,
    took: 147,
    with: ['--migrations'],
  },
];
