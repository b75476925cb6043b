/**
 * Forms a cluster with one command on each machine: `cluster init --start` or `--watchdog`, and `cluster join` with the token
 * that it prints. The cluster starts with one node and grows, so it never waits for a node, or fences one, that is not set up yet.
 */
import { firewallAdvice } from '@systole/diagnostics/text/firewall';
import { defined, SystoleError } from '@systole/kernel';
import { setProperty } from '@systole/language/edits/edits';
import { detectPlatform } from '../../host/platform.ts';
import { changeConfiguration } from '../../shell/change.ts';
import { type Context, DEFAULT_CONFIG } from '../../shell/context.ts';
import { ignoreRequestError, UsageError } from '../../shell/failure.ts';
import { interruptible } from '../../shell/interrupt.ts';
import { until } from '../../shell/until.ts';
import { openInvitation } from './admit.ts';
import { statusIfRunning } from './cluster.ts';
import { disableUnitsAtBoot } from './boot-units.ts';
import { contactWith, Conversation, type Exchanges } from './enrollment.ts';
import { confirmDevices } from './fence-confirmation.ts';
import { localFirewallRules } from './firewall.ts';
import { checkStartable, startNewNode } from './first-start.ts';
import { dial, type Invitation, readInvitation } from './invitation.ts';
import { addressOfInterface, readToken, shortHostName, type Token } from './join-token.ts';
import { withLocalAddress } from './local-address.ts';
import { type NodeValues, writeNodeFiles } from './node-files.ts';
import { suspensionNotes, watchdogTimeouts } from './watchdog-setup.ts';

/** A running daemon needs about a second to join. */
const joinTimeoutMs = 20_000;
/** The inviting node admits one machine at a time, so others may be ahead of this one. */
const responseTimeoutMs = 600_000;

/** Whether this node is online in a partition with quorum, and has the configuration. */
async function untilOnline(context: Context, what: string): Promise<boolean> {
  const isOnline = await until({ what, timeoutMs: joinTimeoutMs, terminal: context.terminal }, async () => {
    const report = await statusIfRunning(context);
    if (report?.quorate !== true || report.dc === undefined) return false;
    if (!report.nodes.some(({ name, state }) => name === report.node && state === 'online')) return false;
    return (await context.client.cib()).configuration.nodes.some(({ name }) => name === report.node);
  });
  return isOnline === true;
}

/** @param graceText Explains the grace period, if there is one. */
export async function startCluster(
  context: Context,
  basics: Token,
  given: NodeValues,
  graceText: string | undefined,
): Promise<void> {
  if (given.corosync === true) throw new UsageError('--corosync cannot be combined with --start or --watchdog');
  checkStartable(context, given);
  for (const name of ['nodes', 'peers', 'two-node'] as const)
    if (name in given) context.remark(`note: --${name} is not needed, because nodes are added as they join`);
  const values = await withLocalAddress(context, given, given.peers?.split(','));
  const node = values.node ?? shortHostName();
  const timeouts = values.watchdog === true ? watchdogTimeouts(basics.graceMs) : undefined;
  // Unicast works on every network, and each node's address is known when it joins.
  const network = values.multicast === undefined ? { peers: [] } : { multicast: values.multicast };
  const token: Token = { ...basics, ...network, nodes: [node], ...defined({ watchdogS: timeouts?.watchdogS }) };
  if (context.options.isDryRun) {
    context.remark('would start the daemon, now and at boot');
    return void (await writeNodeFiles(context, token, values));
  }
  const invitation = await startNewNode(context, token, values, async () => {
    if (!(await untilOnline(context, 'the cluster to start')))
      throw new SystoleError('timedOut', 'the cluster did not start; for the cause, run: journalctl -u systoled');
    if (timeouts !== undefined) await enableWatchdogFencing(context, timeouts.fencingS);
    return await openInvitation(context, token.port);
  });
  const lines = [
    `Cluster ${token.cluster} is running on ${node} (${values.address ?? addressOfInterface(values.interface)}), and starts at boot.`,
    ...(timeouts === undefined
      ? [...(graceText === undefined ? [] : [graceText]), 'It has no fencing yet, so it runs only stateless services.']
      : [
          `With three votes, a service that stores data fails over after ${timeouts.fencingS} s. Stateless services do not wait.`,
          ...(token.graceMs === undefined || token.graceMs === 0
            ? []
            : [`That allows for pauses of a virtual machine of up to ${token.graceMs / 1000} s (--fencing-grace).`]),
          ...suspensionNotes(detectPlatform() !== undefined || (token.graceMs ?? 0) > 0),
        ]),
  ];
  context.answer(
    {
      cluster: token.cluster,
      configuration: DEFAULT_CONFIG,
      token: invitation.token,
      expiresAt: invitation.expiresAt,
      ...defined({ fencingGraceMs: token.graceMs, fencingWatchdogTimeoutMs: timeouts && timeouts.fencingS * 1000 }),
    },
    `${lines.join('\n')}\n\n${invitation.text}`,
  );
}

async function enableWatchdogFencing(context: Context, fencingS: number): Promise<void> {
  const [name, value] = ['fencing-watchdog-timeout', `${fencingS}s`];
  await changeConfiguration(context, `cluster init --watchdog: property ${name}=${value}`, (draft) =>
    setProperty(draft, name, value),
  );
}

export async function joinCluster(
  context: Context,
  text: string,
  given: NodeValues & { readonly 'trust-fence-devices'?: boolean | undefined },
  isTokenExposed: boolean,
): Promise<void> {
  const invitation = readInvitation(text);
  checkStartable(context, given);
  if (context.options.isDryRun)
    return context.answer(
      { isDryRun: true },
      `would join the cluster of ${invitation.host}, and start the daemon now and at boot`,
    );
  const socket = await dial(invitation).catch((error: unknown) => {
    throw unreachable(invitation, error as NodeJS.ErrnoException);
  });
  // The route to the inviting node shows which of this machine's addresses the cluster can reach.
  const address =
    given.address ?? (given.interface === undefined ? socket.localAddress : addressOfInterface(given.interface));
  const conversation = new Conversation(socket, responseTimeoutMs);
  try {
    if (address === undefined)
      throw new UsageError(`interface ${given.interface ?? ''} does not exist, or has no address`);
    const node = given.node ?? shortHostName();
    const isTrusted = given['trust-fence-devices'] === true;
    const { devices = [] } = isTrusted ? {} : await conversation.ask('devices', { node, isTokenExposed });
    await confirmDevices(context, node, devices, 'repeat the command with --trust-fence-devices');
    const machine = { node, isTokenExposed, trustsDevices: isTrusted || devices.length > 0 };
    const token = await enroll(context, conversation, machine, { ...given, address });
    const joined = `${node} (${address}) has joined cluster ${token.cluster}, and starts at boot.`;
    const { nodes, notes } = await conversation.ask('complete', {}).catch((error: unknown) => {
      const message = `${joined} It may still be in standby: ${(error as Error).message}\nCheck systole status, then run: systole node online ${node}`;
      throw new SystoleError('failed', message, { cause: error });
    });
    await disableUnitsAtBoot(context, await context.client.cib(), node);
    const facts = { cluster: token.cluster, configuration: DEFAULT_CONFIG, node, nodes, nextSteps: notes };
    context.answer(facts, [`${joined} Nodes: ${nodes.join(', ')}.`, ...notes].join('\n'));
  } finally {
    conversation.close();
  }
}

/** Returns once this machine is a member. Otherwise neither it nor the cluster keeps anything. */
async function enroll(
  context: Context,
  conversation: Conversation,
  machine: Omit<Exchanges['add']['request'], 'addresses'>,
  values: NodeValues & { readonly address: string },
): Promise<Token> {
  const { node } = machine;
  const request = { ...machine, addresses: values.address.split(',') };
  const added = await interruptible(conversation.ask('add', request), 'interrupted');
  try {
    const token = readToken(added.token);
    await startNewNode(context, token, values, async () => {
      if (!(await untilOnline(context, `${node} to join the cluster`)))
        throw new SystoleError('timedOut', await whyNotJoined(context, conversation, added, token.port));
    });
    return token;
  } catch (error) {
    await conversation.ask('cancel', {}).catch((second: unknown) => {
      ignoreRequestError(second);
      context.remark(
        `warning: ${node} may still be listed (${(second as Error).message}); on ${added.inviter}, run: systole cluster remove ${node}`,
      );
    });
    throw error;
  }
}

function unreachable({ host, port, expiresAt }: Invitation, { code, message }: NodeJS.ErrnoException): SystoleError {
  const renew = `For a new token, run this on a node: systole cluster invite`;
  const refused = (...lines: readonly string[]): SystoleError => new SystoleError('refused', lines.join('\n'));
  if (Date.now() >= Date.parse(expiresAt)) return refused(`the join token expired at ${expiresAt}`, renew);
  if (code === 'ECONNRESET' || code?.startsWith('ERR_SSL') === true)
    return refused(
      `${host} does not accept this token; it was revoked or replaced, or has expired after its use as an argument`,
      renew,
    );
  const failure = `cannot connect to TCP port ${port} of ${host} (${code ?? message})`;
  const advice = firewallAdvice(host, port);
  return code === 'ECONNREFUSED'
    ? refused(
        `${failure}: the token was revoked or has expired, that machine has rebooted, or a firewall rejects the connection`,
        renew,
        advice,
      )
    : refused(`${failure}: a firewall blocks it, or that machine is down`, advice);
}

/** Finds the direction in which heartbeats are lost. */
async function whyNotJoined(
  context: Context,
  conversation: Conversation,
  { inviter, online }: Exchanges['add']['response'],
  port: number,
): Promise<string> {
  const [report, remote] = await Promise.all([context.client.getMessaging(), conversation.ask('diagnose', {})]);
  const silent = online.filter((name) => !contactWith(report, name).isHeard);
  // Nothing is known about a silent node, except for the inviter.
  const unreached = online.filter((name) =>
    name === inviter ? !remote.isHeard : !silent.includes(name) && !contactWith(report, name).hearsMe,
  );
  if (silent.length + unreached.length === 0)
    return `this node did not join within ${joinTimeoutMs / 1000} s, although heartbeats arrive; for the cause, run: journalctl -u systoled`;
  return [
    `a firewall blocks UDP port ${port}`,
    ...(silent.length === 0
      ? []
      : [
          `No heartbeats arrive from ${silent.join(', ')}. ${firewallAdvice('this machine', port, localFirewallRules(port))}`,
        ]),
    ...unreached.map(
      (name) =>
        `${name} does not receive this machine's heartbeats. ${firewallAdvice(name, port, name === inviter ? remote.firewallRules : [])}`,
    ),
  ].join('\n');
}
