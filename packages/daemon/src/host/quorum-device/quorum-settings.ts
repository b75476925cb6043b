/** Converts the quorum section of the configuration file to the settings of the node and the messaging thread. */
import { type DeviceSettings, quorumOptions, type TieBreaker } from '@systole/quorum';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { addressOf, arbiterPort } from '../../configuration/address.ts';
import type { HttpWitnessAddress } from './http-client.ts';
import type { QuorumDeviceOptions } from './open-device.ts';
import type { MessagingSetup, NodeConfiguration } from '@systole/node';
import { defined, nodeIdOf, NodeIds } from '@systole/kernel';

export function quorumSettings({ quorum }: Pick<DaemonConfiguration, 'quorum'>): NodeConfiguration['quorum'] {
  const { votes, expected_votes, two_node, wait_for_all, last_man_standing, allow_downscale } = quorum;
  return defined({
    votes,
    expectedVotes: expected_votes,
    twoNode: two_node,
    waitForAll: wait_for_all,
    autoTieBreaker: withNodeIds(quorum.auto_tie_breaker) as TieBreaker | false | undefined,
    lastManStanding: last_man_standing,
    lastManStandingWindowMs: quorum.last_man_standing_window,
    allowDownscale: allow_downscale,
    device: quorum.device && deviceSettings(quorum.device),
  });
}

/** Replaces a list of node names with their ids. An invalid list is left for validation to reject. */
const withNodeIds = (rule: unknown): unknown =>
  Array.isArray(rule) && NodeIds.of(rule).ok ? rule.map(nodeIdOf) : rule;

type WrittenDevice = NonNullable<DaemonConfiguration['quorum']['device']>;

function deviceSettings(written: WrittenDevice): DeviceSettings {
  const { algorithm, votes, tie_breaker } = written;
  return {
    kind: written.disk !== undefined ? 'disk' : written.http !== undefined ? 'http' : 'arbiter',
    location: written.disk ?? written.http ?? (written.arbiter ?? []).toSorted().join(' '),
    algorithm: algorithm === 'last_man_standing' ? 'lastManStanding' : 'ffsplit',
    ...defined({ votes, tieBreaker: withNodeIds(tie_breaker) as TieBreaker | undefined }),
  };
}

export const httpWitnessAddress = (
  { http, http_token, s3_credentials }: WrittenDevice,
  environment: DaemonConfiguration['environment'],
): HttpWitnessAddress | undefined =>
  http === undefined ? undefined : { url: http, tokenFile: http_token, s3CredentialsFile: s3_credentials, environment };

/** The options with which the messaging thread reaches the quorum device, if one is configured. */
export function quorumDeviceOptions(
  configuration: Pick<DaemonConfiguration, 'quorum' | 'wireName' | 'environment'>,
  setup: MessagingSetup,
): QuorumDeviceOptions | undefined {
  const { device: written } = configuration.quorum;
  const checked = quorumOptions(setup.quorum);
  if (written === undefined || !checked.ok || checked.value.device === undefined) return undefined;
  const common = {
    cluster: configuration.wireName,
    self: setup.configuration.self,
    device: checked.value.device,
  };
  const { disk, arbiter = [], heuristics = [] } = written;
  if (disk !== undefined) return { kind: 'disk', ...common, path: disk, names: setup.names };
  const address = httpWitnessAddress(written, configuration.environment);
  if (address !== undefined) return { kind: 'http', ...common, ...address };
  return {
    kind: 'arbiter',
    ...common,
    keys: setup.configuration.keys,
    arbiters: arbiter.map((text) => addressOf(text, arbiterPort)),
    heuristics,
  };
}
