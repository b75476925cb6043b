/** `systole cluster init`, `join` and `token`: sets up a machine as a cluster node. */
import { join as joinPath } from 'node:path';
import { emptyCib } from '@systole/cib';
import { counted, formatDuration, SystoleError } from '@systole/kernel';
import { initOptions, joinOptions, tokenOptions } from '../../options/cluster.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import { readPacked } from '../../shell/compressed-file.ts';
import type { Context } from '../../shell/context.ts';
import { DryRunStop } from '../../shell/dry-run.ts';
import { UsageError } from '../../shell/failure.ts';
import { readSecret } from '../../shell/secret-input.ts';
import { detectPlatform } from '../../host/platform.ts';
import { confirmDevices, unconfirmedDevices } from './fence-confirmation.ts';
import {
  type Invitation,
  isInitial,
  isInvitation,
  isReusable,
  newInvitation,
  readInvitation,
  readLifetime,
  readPort,
  redeem,
  writeInvitation,
} from './invitation.ts';
import {
  hostOf,
  namesNoNode,
  type NodeFiles,
  readNode,
  readToken,
  shortHostName,
  type Token,
  tokenOf,
  withFirstNode,
  writeToken,
} from './join-token.ts';
import { newKey } from './key-file.ts';
import { withLocalAddress } from './local-address.ts';
import { checkMachine, DIRECTORY, networkNotes, type NodeValues, writeNodeFiles } from './node-files.ts';
import { preflight } from './preflight.ts';
import { exposedLifetimeMs, revokeOffers, startOffer } from './token-server.ts';
import { resetWarning } from './watchdog-setup.ts';

/** Default multicast group, from the administratively scoped range (RFC 2365). */
const GROUP = '239.255.77.1';

export async function init(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, initOptions, { allowPositionals: true });
  if (positionals.length > 0) throw new UsageError(`unexpected argument "${positionals[0] ?? ''}"`);
  if (values.name === undefined)
    throw new UsageError(
      'cluster init: missing option --name CLUSTER',
      '  usage: systole cluster init --name CLUSTER [--watchdog | --start]',
    );
  const grace = initialGrace(values['fencing-grace']);
  const basics: Token = {
    cluster: values.name,
    key: newKey(),
    port: readPort(values.port),
    ...(grace === undefined ? {} : { graceMs: grace.ms }),
    isSelfHealing: true,
  };
  if (values.start === true || values.watchdog === true)
    return (await import('./form.ts')).startCluster(context, basics, values, grace?.text);
  const token: Token = {
    ...basics,
    ...(values.peers === undefined ? { multicast: values.multicast ?? GROUP } : { peers: values.peers.split(',') }),
    ...(values.nodes === undefined ? {} : { nodes: values.nodes.split(',') }),
    ...(values['two-node'] === true ? { isTwoNode: true } : {}),
    ...(values.corosync === true ? { isOverCorosync: true } : {}),
  };
  if (token.isTwoNode === true && token.nodes?.length !== 2)
    throw new UsageError('--two-node requires exactly two node names: --nodes NAME,NAME');
  // Over Corosync, the port only serves the token.
  const { port: _port, ...portless } = values;
  const file = await setUp(context, token, token.isOverCorosync === true ? portless : values, false);
  if (file === undefined) return;
  const { text, expiresAt } = await offerInitialToken(file, withFirstNode(token, values.node ?? shortHostName()));
  context.answer(
    {
      cluster: token.cluster,
      configuration: file,
      token: text,
      expiresAt,
      ...(grace === undefined ? {} : { fencingGraceMs: grace.ms }),
    },
    (grace === undefined ? '' : `${grace.text}\n`) +
      `This machine is the first node of cluster ${token.cluster}. Start it with: systole cluster start\n` +
      (namesNoNode(token) ? 'Then add the name of each additional machine here: systole cluster add NAME\n' : '') +
      `Keep this token secret. ${initialValidity}; "systole cluster token" prints a new one.\n` +
      `On each additional machine, which must reach TCP port ${token.port} of this one, run:\n  systole cluster join ${text}${token.isOverCorosync === true ? '' : ' --address ITS-ADDRESS'}`,
  );
}

const initialLifetime = '24h';

export const initialValidity = `It is valid for ${initialLifetime}, and for ${exposedLifetimeMs / 60_000} minutes after its first use`;

/** Returns a token that the other machines exchange for `real`, so that the cluster key is never on a command line. */
export async function offerInitialToken(
  file: string,
  real: Token,
): Promise<{ readonly text: string; readonly expiresAt: string }> {
  try {
    const node = await readNode(file);
    const invitation = invitationOf(node, real.port, initialLifetime);
    const { keyFile, key } = node;
    await startOffer(file, { ...invitation, token: writeToken(real), isRepeatable: true, keyFile, key });
    return { text: writeInvitation(invitation, 'initial'), expiresAt: invitation.expiresAt };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(
      error.code,
      `this machine is now the first node of cluster ${real.cluster}, but has no join token: ${error.message}. For a token, run: systole cluster token`,
      { cause: error },
    );
  }
}

const invitationOf = (node: NodeFiles, port: number, lifetime: string): Invitation => ({
  ...newInvitation(hostOf(node), port, readLifetime(lifetime)),
  ...(node.settings.messaging === 'corosync' && { isOverCorosync: true }),
});

/**
 * The initial `fencing-grace`: from `--fencing-grace`, or else the platform's default. Undefined on a physical machine.
 */
function initialGrace(given: string | undefined): { readonly ms: number; readonly text: string } | undefined {
  if (given !== undefined) {
    const ms = durationArgument(given, '--fencing-grace');
    return { ms, text: `The cluster starts with fencing-grace=${formatDuration(ms)}.` };
  }
  const platform = detectPlatform();
  if (platform === undefined) return undefined;
  const { name, graceMs } = platform;
  return {
    ms: graceMs,
    text:
      `This is a virtual machine (${name}), so the cluster starts with fencing-grace=${graceMs / 1000}s: a paused node has that long to return before it is fenced.\n` +
      'To change it later: systole configure property fencing-grace=DURATION',
  };
}

export async function join(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, joinOptions, {
    allowPositionals: true,
  });
  const { 'token-file': tokenFile } = values;
  const [word, extra] = tokenFile === undefined ? positionals : [tokenFile, ...positionals];
  if (extra !== undefined) throw new UsageError('cluster join: expected only one token');
  if (word === undefined && !context.terminal.isInteractive)
    throw new UsageError('cluster join: missing argument TOKEN', '  usage: systole cluster join [TOKEN | -]');
  const isArgument = tokenFile === undefined && word !== undefined && word !== '-';
  const text = isArgument
    ? word
    : (word === undefined || word === '-' ? readSecret(context, 'Join token') : readPacked(word)).trim();
  if (isReusable(text)) return (await import('./form.ts')).joinCluster(context, text, values, isArgument);
  // A single-use token is spent only after the mistakes that can be found without it.
  checkMachine(values);
  const placed =
    isInvitation(text) && readInvitation(text).isOverCorosync !== true
      ? await withLocalAddress(context, values)
      : values;
  if (isKeyless(text) && context.options.isDryRun)
    return context.answer({ isDryRun: true }, 'would join the cluster; the token has not been used');
  const token = await obtainToken(text);
  const node = values.node ?? shortHostName();
  const [, devices = []] = Object.entries(token.fenceDevices ?? {}).find(([name]) => name === node) ?? [];
  if (values['trust-fence-devices'] !== true)
    await confirmDevices(context, node, devices, 'repeat the command with a new token, and with --trust-fence-devices');
  const file = await setUp(context, token, placed, true);
  if (file === undefined) return;
  context.answer(
    { cluster: token.cluster, configuration: file },
    `This machine is now a node of cluster ${token.cluster}. Start it with: systole cluster start`,
  );
}

const isKeyless = (text: string): boolean => isInvitation(text) || isInitial(text);

/** The settings and the cluster key that a printed token stands for. */
export const obtainToken = async (text: string): Promise<Token> =>
  readToken(isKeyless(text) ? await redeem(text) : text);

/** Writes the files and prints warnings. @returns the file's path, or undefined for a dry run. */
async function setUp(
  context: Context,
  token: Token,
  given: NodeValues,
  isJoining: boolean,
): Promise<string | undefined> {
  checkMachine(given);
  const values = token.isOverCorosync === true ? given : await withLocalAddress(context, given, token.peers);
  const file = await writeNodeFiles(context, token, values);
  if (file === undefined) return undefined;
  if (token.watchdogS !== undefined) context.remark(resetWarning(token.watchdogS));
  const notes = [...preflight(token.watchdogS !== undefined), ...(await networkNotes(token, values, isJoining))];
  for (const note of notes) context.remark(`note: ${note}`);
  return file;
}

/** A cluster whose first daemon has not started has no devices yet. */
async function inheritedDevices({ client }: Context): Promise<NonNullable<Token['fenceDevices']>> {
  const cib = await client.cib().catch((error: unknown) => {
    if (error instanceof SystoleError && error.code === 'unavailable') return emptyCib;
    throw error;
  });
  return Object.fromEntries(
    cib.configuration.nodes.map(({ name }) => [name, unconfirmedDevices(cib, name, Date.now())]),
  );
}

/** Prints a single-use join token. */
export async function token(context: Context, args: readonly string[]): Promise<void> {
  const { values } = readCommandOptions(args, tokenOptions);
  const file = context.options.config ?? joinPath(values.dir ?? DIRECTORY, 'systole.yaml');
  const node = await readNode(file);
  if (values.revoke === true) {
    if (values['single-use'] === true) throw new UsageError('--revoke cannot be combined with --single-use');
    if (context.options.isDryRun) throw new DryRunStop();
    const revoked = await revokeOffers(file);
    return context.answer({ revoked }, revoked === 0 ? 'no token is open' : `revoked ${counted(revoked, 'token')}`);
  }
  const invitation = invitationOf(node, readPort(values.port), values.expires ?? '15m');
  if (context.options.isDryRun) throw new DryRunStop();
  const { host, port, expiresAt } = invitation;
  const real = writeToken({ ...tokenOf(node), fenceDevices: await inheritedDevices(context) });
  await startOffer(file, { ...invitation, token: real, keyFile: node.keyFile, key: node.key });
  context.remark(`valid once, until ${expiresAt}; the new machine must be able to reach TCP port ${port} of ${host}`);
  context.answer({ token: writeInvitation(invitation), expiresAt }, writeInvitation(invitation));
}
