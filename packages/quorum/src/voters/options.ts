/**
 * Quorum settings and their validation.
 *
 * Corosync's votequorum accepts nearly any combination, and disables one of two conflicting settings with only a log
 * message. Here a contradictory combination is rejected with a reason, so every accepted configuration has exactly one
 * meaning.
 */
import { byNumber, fail, type NodeId, ok, type Result, type Voter } from '@systole/kernel';
import { nodeVotes } from './voter-set.ts';

/** The node that decides a tie between two partitions with equal votes. A list is tried in order. */
export type TieBreaker = 'lowest' | 'highest' | readonly NodeId[];

export interface DeviceSettings {
  readonly kind: 'arbiter' | 'disk' | 'http';
  /** Defaults to 1 for `ffsplit`, and to the nodes' total votes − 1 for `last_man_standing`. */
  readonly votes?: number;
  /** Defaults to `ffsplit`. */
  readonly algorithm?: 'ffsplit' | 'lastManStanding';
  readonly tieBreaker?: TieBreaker;
  /** Where the device is. It only serves to distinguish one device from another. */
  readonly location?: string;
}

/** The settings as the operator writes them. Only `voters` is required. */
export interface QuorumSettings {
  /** Every configured node with its votes. */
  readonly voters: readonly Voter[];
  /** The minimum total votes under `allowDownscale`. Defaults to the sum of all votes, so that nothing shrinks. */
  readonly expectedVotes?: number;
  /** `auto` is valid for any cluster, and applies only while the voter set has two voters and no device. */
  readonly twoNode?: boolean | 'auto';
  readonly waitForAll?: boolean;
  readonly autoTieBreaker?: TieBreaker | false;
  readonly lastManStanding?: boolean;
  readonly lastManStandingWindowMs?: number;
  readonly allowDownscale?: boolean;
  readonly device?: DeviceSettings;
  readonly dynamicDevice?: boolean;
  /** Maps a node id to the name used in reasons and warnings. Defaults to the id itself. */
  readonly nameOf?: (node: NodeId) => string;
}

export type DeviceOptions = Required<Omit<DeviceSettings, 'location'>>;

/** Validated settings with defaults applied. */
export interface QuorumOptions {
  readonly voters: readonly Voter[];
  readonly expectedVotes: number;
  readonly twoNode: boolean;
  readonly waitForAll: boolean;
  /** `waitForAll` applies only while two-node mode does. */
  readonly waitsOnlyAsPair: boolean;
  readonly autoTieBreaker: TieBreaker | undefined;
  readonly lastManStanding: boolean;
  readonly lastManStandingWindowMs: number;
  readonly allowDownscale: boolean;
  readonly device: DeviceOptions | undefined;
  readonly dynamicDevice: boolean;
  readonly nameOf: (node: NodeId) => string;
}

const LAST_MAN_STANDING_WINDOW_DEFAULT_MS = 10_000; // the same default as votequorum
const VOTES_MAX = 255;

/**
 * Validates the settings and applies defaults. On failure, returns all problems, each naming the setting and the fix.
 */
export function quorumOptions(settings: QuorumSettings): Result<QuorumOptions, readonly string[]> {
  const options = withDefaults(settings);
  const refusals = [...invalidValues(settings, options), ...refusedCombinations(settings, options)];
  return refusals.length > 0 ? fail(refusals) : ok(options);
}

/** The options for counting votes against a voter set, which supplies the voters. */
export const quorumRules = (settings: Omit<QuorumSettings, 'voters'>): QuorumOptions =>
  withDefaults({ ...settings, voters: [] });

function withDefaults(settings: QuorumSettings): QuorumOptions {
  const voters = settings.voters.toSorted((a, b) => byNumber(a.node, b.node));
  const sum = nodeVotes({ voters });
  const twoNode = (settings.twoNode ?? false) !== false;
  const lastManStanding = settings.lastManStanding ?? false;
  const autoTieBreaker = settings.autoTieBreaker === false ? undefined : settings.autoTieBreaker;
  const algorithm = settings.device?.algorithm ?? 'ffsplit';
  const device = settings.device && {
    kind: settings.device.kind,
    algorithm,
    votes: settings.device.votes ?? (algorithm === 'ffsplit' ? 1 : Math.max(1, sum - 1)),
    tieBreaker: settings.device.tieBreaker ?? 'lowest',
  };
  return {
    voters,
    expectedVotes: settings.expectedVotes ?? sum,
    twoNode,
    waitForAll: settings.waitForAll ?? (twoNode || lastManStanding),
    waitsOnlyAsPair: settings.twoNode === 'auto' && settings.waitForAll === undefined,
    autoTieBreaker,
    lastManStanding,
    lastManStandingWindowMs: settings.lastManStandingWindowMs ?? LAST_MAN_STANDING_WINDOW_DEFAULT_MS,
    allowDownscale: settings.allowDownscale ?? false,
    device,
    dynamicDevice: settings.dynamicDevice ?? (lastManStanding && device !== undefined),
    nameOf: settings.nameOf ?? String,
  };
}

function invalidValues(settings: QuorumSettings, options: QuorumOptions): readonly string[] {
  const problems: string[] = [];
  const nodes = options.voters.map((voter) => voter.node);
  const sum = nodeVotes(options);
  const twice = nodes.find((node, index) => nodes.indexOf(node) !== index);
  if (twice !== undefined) problems.push(`node ${twice} is listed twice`);
  for (const { node, votes } of options.voters) {
    if (!Number.isInteger(votes) || votes < 0 || votes > VOTES_MAX) {
      problems.push(`node ${node} has ${votes} votes; use an integer from 0 to ${VOTES_MAX}`);
    }
  }
  if (sum === 0) problems.push('no node has a vote, so there could never be quorum; give at least one node votes: 1');
  if (!Number.isInteger(options.expectedVotes) || options.expectedVotes < 1) {
    problems.push(`expected_votes is ${options.expectedVotes}; use an integer of at least 1`);
  } else if (options.expectedVotes > sum) {
    problems.push(
      `expected_votes is ${options.expectedVotes}, but the listed nodes have only ${sum} votes in total; list every node`,
    );
  }
  for (const list of [settings.autoTieBreaker, settings.device?.tieBreaker]) {
    if (typeof list !== 'object') continue;
    const unknown = list.find((node) => !nodes.includes(node));
    if (list.length === 0) problems.push('a tie breaker list is empty; name nodes, or write lowest or highest');
    if (unknown !== undefined) problems.push(`the tie breaker names node ${unknown}, which is not in the node list`);
  }
  const deviceVotes = settings.device?.votes;
  if (deviceVotes !== undefined && (!Number.isInteger(deviceVotes) || deviceVotes < 1 || deviceVotes > VOTES_MAX)) {
    problems.push(`the device has ${deviceVotes} votes; use an integer from 1 to ${VOTES_MAX}`);
  }
  return problems;
}

function refusedCombinations(settings: QuorumSettings, options: QuorumOptions): readonly string[] {
  const problems: string[] = [];
  const withVotes = options.voters.filter((voter) => voter.votes > 0);
  if (options.twoNode) {
    if (settings.twoNode === true && withVotes.length !== 2) {
      problems.push(
        `two_node needs exactly two nodes with votes, and there are ${withVotes.length}; turn two_node off`,
      );
    }
    if (options.autoTieBreaker !== undefined) {
      problems.push('two_node and auto_tie_breaker are two ways to break the same tie; keep one of them');
    }
    if (options.lastManStanding) {
      problems.push(
        'last_man_standing has no effect with two_node, where one vote is already enough; turn one of them off',
      );
    }
    if (options.allowDownscale)
      problems.push('two_node and allow_downscale are mutually exclusive; turn one of them off');
    if (settings.twoNode === true && options.device !== undefined)
      problems.push('a quorum device replaces two_node; turn two_node off');
  }
  if (options.device !== undefined) {
    if (options.autoTieBreaker !== undefined) {
      problems.push(
        'a quorum device already breaks ties; turn auto_tie_breaker off (the device has its own tie_breaker setting)',
      );
    }
    if (options.lastManStanding && settings.dynamicDevice === false) {
      problems.push(
        'last_man_standing with a quorum device requires dynamic_device; otherwise the device keeps its votes as the cluster shrinks',
      );
    }
  } else if (settings.dynamicDevice === true) {
    problems.push('dynamic_device is on, but no device is configured');
  }
  return problems;
}

/** Warnings about settings that are allowed but risky, one sentence each. */
export function quorumWarnings(settings: Omit<QuorumSettings, 'voters'>): readonly string[] {
  const warnings: string[] = [];
  if ((settings.twoNode ?? false) !== false && settings.waitForAll === false) {
    warnings.push(
      'two_node without wait_for_all risks a fencing loop: while the nodes cannot reach each other, each one fences the other when it starts',
    );
  }
  if (settings.lastManStanding === true && settings.waitForAll === false) {
    warnings.push(
      'last_man_standing without wait_for_all: after a full cluster restart, an outdated node may gain quorum with an old set of voters',
    );
  }
  return warnings;
}

/** The device's votes for this set of voters. A dynamic device has none while the voters' total is odd. */
export function deviceVotesFor(voters: readonly Voter[], options: QuorumOptions): number {
  if (options.device === undefined) return 0;
  const sum = nodeVotes({ voters });
  if (options.dynamicDevice && sum % 2 === 1) return 0;
  if (options.device.algorithm === 'ffsplit') return options.device.votes;
  return Math.max(1, Math.min(options.device.votes, sum - 1));
}

/** The node among `nodes`, in ascending order, whose partition wins a tie. */
export function tieNode(setting: TieBreaker, nodes: readonly NodeId[]): NodeId | undefined {
  if (setting === 'lowest') return nodes[0];
  if (setting === 'highest') return nodes.at(-1);
  return setting.find((node) => nodes.includes(node));
}
