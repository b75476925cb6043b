/** `systole cluster init`, `join` and `token`: sets up a machine as a cluster node. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join as joinPath, resolve } from 'node:path';
import {
  type FileLink,
  type FileSettings,
  joiningNote,
  restoredNote,
  type SharedSettings,
  sharedSettingsOf,
  skipEmptySections,
  withSharedSettings,
} from '@systole/api';
import { counted, defined, formatDuration, parseDuration, SystoleError, withErrorContext } from '@systole/kernel';
import { durationArgument } from '../../shell/arguments.ts';
import { type OptionValues, extractOptions, type Option, readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { DryRunStop } from '../../shell/dry-run.ts';
import { UsageError } from '../../shell/failure.ts';
import { checkNodeFile } from './check-node-file.ts';
import { detectPlatform } from '../../shell/platform.ts';
import { readPacked } from '../../shell/compressed-file.ts';
import {
  isInvitation,
  newInvitation,
  redeem,
  startOffer,
  writeInvitation,
  markerOf,
  revokeOffers,
} from './invitation.ts';
import { isKeyLine, newKey, tokenKey, writeKey } from './key-file.ts';
import { networkPreflight, preflight } from './preflight.ts';
import { initOptions, joinOptions, tokenOptions } from '../../options/cluster.ts';

export const DIRECTORY = '/etc/systole';
const PORT = 5405;
/** Default multicast group, from the administratively scoped range (RFC 2365). */
const GROUP = '239.255.77.1';

// --- init and join ---------------------------------------------------------------------------------------------

type InitValues = OptionValues<typeof initOptions>;

/** The content of a join token. It includes the cluster key and is therefore secret. */
export interface Token {
  readonly cluster: string;
  /** The original cluster name, still used on the wire after a rename. */
  readonly wireName?: string;
  readonly key: string;
  readonly port: number;
  readonly multicast?: string;
  readonly peers?: readonly string[];
  /** Names of all planned nodes, so that their votes count from the first start. */
  readonly nodes?: readonly string[];
  /** Whether one of two votes is enough for quorum; fencing then resolves a split brain. */
  readonly isTwoNode?: boolean;
  /** Whether cluster traffic goes through Corosync, in which case no addresses are needed. */
  readonly isOverCorosync?: boolean;
  /** The `fencing-grace` that the cluster starts with. Every node needs it, because any of them may be the first DC. */
  readonly graceMs?: number;
  /** Whether the cluster starts with `self-healing`, for the same reason. */
  readonly isSelfHealing?: boolean;
  /** All links, and the quorum and timing settings. Earlier releases ignore this field. */
  readonly shared?: SharedSettings;
  /** Whether the cluster has already had quorum. A joining node then waits for a node that has the configuration. */
  readonly isEstablished?: boolean;
}

const TOKEN_MARK = 'systole1.';

export const writeToken = (token: Token): string =>
  TOKEN_MARK + Buffer.from(JSON.stringify(token)).toString('base64url');

export function readToken(text: string): Token {
  try {
    if (!text.startsWith(TOKEN_MARK)) throw new Error('missing token prefix');
    const token = JSON.parse(
      Buffer.from(text.slice(TOKEN_MARK.length), 'base64url').toString('utf8'),
    ) as Partial<Token>;
    const { cluster, wireName, key, port, multicast, peers, nodes, isTwoNode, isOverCorosync, graceMs } = token;
    if (typeof cluster !== 'string' || typeof key !== 'string' || !isKeyLine(key) || typeof port !== 'number')
      throw new Error('fields');
    return {
      cluster,
      key,
      port,
      ...defined({ wireName, multicast, peers, nodes }),
      ...(isTwoNode === true ? { isTwoNode } : {}),
      ...(isOverCorosync === true ? { isOverCorosync } : {}),
      ...(typeof graceMs === 'number' ? { graceMs } : {}),
      ...(token.isSelfHealing === true ? { isSelfHealing: true } : {}),
      ...defined({ shared: token.shared }),
      ...(token.isEstablished === true ? { isEstablished: true } : {}),
    };
  } catch (error) {
    throw new SystoleError(
      'invalid',
      'invalid join token; get one by running systole cluster token on an existing node',
      { cause: error },
    );
  }
}

export async function init(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, initOptions, { allowPositionals: true });
  if (positionals.length > 0) throw new UsageError(`unexpected argument "${positionals[0] ?? ''}"`);
  if (values.name === undefined)
    throw new UsageError(
      'cluster init: missing option --name CLUSTER',
      '  usage: systole cluster init --name CLUSTER --address ADDRESS',
    );
  const grace = initialGrace(values['fencing-grace']);
  const token: Token = {
    cluster: values.name,
    key: newKey(),
    port: readPort(values.port),
    ...(values.peers === undefined ? { multicast: values.multicast ?? GROUP } : { peers: values.peers.split(',') }),
    ...(values.nodes === undefined ? {} : { nodes: values.nodes.split(',') }),
    ...(values['two-node'] === true ? { isTwoNode: true } : {}),
    ...(values.corosync === true ? { isOverCorosync: true } : {}),
    ...(grace === undefined ? {} : { graceMs: grace.ms }),
    isSelfHealing: true,
  };
  if (token.isTwoNode === true && token.nodes?.length !== 2)
    throw new UsageError('--two-node requires exactly two node names: --nodes NAME,NAME');
  const file = await setUp(context, token, values, false);
  if (file === undefined) return;
  const text = writeToken(token);
  context.answer(
    {
      cluster: token.cluster,
      configuration: file,
      token: text,
      ...(grace === undefined ? {} : { fencingGraceMs: grace.ms }),
    },
    (grace === undefined ? '' : `${grace.text}\n`) +
      `This machine is the first node of cluster ${token.cluster}. Start it with: systole cluster start\n` +
      `On each additional machine, run (keep the token secret):\n  systole cluster join ${text}${token.isOverCorosync === true ? '' : ' --address ITS-ADDRESS'}`,
  );
}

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

/** Scripts pass the options of `cluster init` to `join` and `token` too, because releases up to 0.3.0 ignored them. */
function withoutInitOptions(context: Context, args: readonly string[], own: readonly Option[]): readonly string[] {
  const unused = initOptions.filter(([syntax]) => !own.some(([other]) => other === syntax));
  const { values, positionals } = extractOptions(args, unused);
  for (const name of Object.keys(values))
    context.remark(`warning: --${name} is ignored; it is an option of cluster init`);
  return positionals;
}

export async function join(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(withoutInitOptions(context, args, joinOptions), joinOptions, {
    allowPositionals: true,
  });
  const { 'token-file': tokenFile } = values;
  const [word, extra] = tokenFile === undefined ? positionals : [tokenFile, ...positionals];
  if (extra !== undefined) throw new UsageError('cluster join: expected only one token');
  const text = word === '-' || tokenFile !== undefined ? readPacked(word ?? '').trim() : word;
  if (text === undefined)
    throw new UsageError(
      'cluster join: missing argument TOKEN',
      '  usage: systole cluster join TOKEN --address ADDRESS',
    );
  // A single-use token is spent only after the mistakes that can be found without it.
  if (isInvitation(text)) checkMachine(values, false);
  if (isInvitation(text) && context.options.isDryRun)
    return context.answer({ isDryRun: true }, 'would join the cluster; the single-use token has not been used');
  const token = readToken(isInvitation(text) ? await redeem(text) : text);
  const file = await setUp(context, token, values, true);
  if (file === undefined) return;
  context.answer(
    { cluster: token.cluster, configuration: file },
    `This machine is now a node of cluster ${token.cluster}. Start it with: systole cluster start`,
  );
}

const shortHostName = (): string => hostname().replace(/\..*/, '');

const addressOfInterface = (name = ''): string | undefined => networkInterfaces()[name]?.[0]?.address;

function readPort(text: string | undefined): number {
  const port = text === undefined ? PORT : Number(text);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new UsageError(`invalid port "${text ?? ''}"`);
  return port;
}

/** Checks what does not depend on the cluster's settings. */
function checkMachine(values: InitValues, isOverCorosync: boolean): void {
  const file = joinPath(values.dir ?? DIRECTORY, 'systole.yaml');
  if (existsSync(file))
    throw new SystoleError('refused', `${file} already exists: this machine is already a cluster node`);
  const addresses = values.address?.split(',') ?? [];
  if (!isOverCorosync && values.address === undefined && values.interface === undefined)
    throw new UsageError("specify this machine's network with --address ADDRESS or --interface NAME");
  const local = Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((each) => each.address));
  const foreign = addresses.find((one) => !local.includes(one));
  if (foreign !== undefined) {
    throw new SystoleError(
      'invalid',
      `${foreign} is not an address of this machine; local addresses: ${local.join(', ')}`,
    );
  }
}

/**
 * Validates the options, writes the configuration file and key, and prints preflight warnings. @returns the file's
 * path, or undefined for a dry run, whose result has then been printed.
 */
async function setUp(
  context: Context,
  token: Token,
  values: InitValues,
  isJoining: boolean,
): Promise<string | undefined> {
  const directory = values.dir ?? DIRECTORY;
  const file = joinPath(directory, 'systole.yaml');
  const addresses = values.address?.split(',') ?? [];
  const [address] = addresses;
  if (addresses.length > 1 && token.shared === undefined)
    throw new UsageError('expected one address; add further links later with systole net link add');
  const { isOverCorosync = false } = token;
  const strange =
    isOverCorosync && (['address', 'interface', 'multicast', 'peers', 'port'] as const).find((name) => name in values);
  if (typeof strange === 'string')
    throw new UsageError(`--${strange} cannot be used with Corosync, which takes its addresses from corosync.conf`);
  checkMachine(values, isOverCorosync);
  const node = values.node ?? shortHostName();
  const nodes = token.nodes ?? [];
  if (nodes.length > 0 && !nodes.includes(node)) {
    context.remark(
      `${node} is not in the token's node list (${nodes.join(', ')}); unless you have added it since, run this on an existing node: systole cluster add ${node}`,
    );
  }
  // Names such as 2024 or true must be quoted, or YAML does not read them as text.
  const { isScalar, parseDocument, stringify, visit } = await import('yaml');
  const scalar = (value: string): string => stringify(value, { lineWidth: 0 }).trimEnd();
  const list = (items: readonly string[]): string =>
    stringify(items, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trimEnd();
  const place = address === undefined ? `interface: ${scalar(values.interface ?? '')}` : `address: ${scalar(address)}`;
  const others =
    token.multicast === undefined
      ? `peers: ${list((token.peers ?? []).filter((peer) => peer !== address))}`
      : `multicast: ${scalar(token.multicast)}`;
  const network = isOverCorosync
    ? 'messaging: corosync'
    : `links:\n  - ${place}\n    ${others}\n    port: ${token.port}`;
  const grace =
    token.graceMs === undefined
      ? ''
      : `# Copied to the cluster property fencing-grace when the cluster first forms, and not used afterwards.\ninitial_fencing_grace: ${formatDuration(token.graceMs)}\n`;
  const healing =
    token.isSelfHealing === true
      ? '# Sets the resource default self-healing when the cluster first forms, and is not used afterwards.\ninitial_self_healing: true\n'
      : '';
  let text = `# Systole node configuration. docs/reference/configuration.md explains every field.
cluster: ${scalar(token.cluster)}
${token.wireName === undefined ? '' : `wire_name: ${scalar(token.wireName)}\n`}node: ${scalar(node)}
${nodes.length === 0 ? '' : `nodes: ${list(nodes)}\n`}key: ${scalar(resolve(directory, 'key'))}
${network}
${grace}${healing}${token.isTwoNode === true ? 'quorum:\n  two_node: true\n' : ''}`;
  if (token.shared !== undefined) {
    const document = parseDocument(text);
    const { links } = token.shared;
    if (links.length > 0 && addresses.length > links.length)
      throw new UsageError(`expected one address per link (${links.length}), found ${addresses.length}`);
    const ends =
      address === undefined ? [{ interface: values.interface ?? '' }] : addresses.map((one) => ({ address: one }));
    const own = links
      .slice(0, ends.length)
      .map(({ id, options }, index) => ({ ...ends[index], ...options, ...(id === index ? {} : { id }) }));
    const draft = { ...(document.toJS() as FileSettings), links: isOverCorosync ? undefined : own };
    const shared = { ...token.shared, links: links.slice(0, ends.length) };
    const settings = withSharedSettings(draft, node, shared);
    for (const name of ['nodes', 'links', 'link_mode', 'timing', 'quorum'] as const)
      if (settings[name] !== undefined) document.set(name, document.createNode(settings[name]));
    visit(document, { Seq: (_key, items) => void (items.flow = items.items.every(isScalar)) });
    if (links.length > ends.length)
      context.remark(
        `warning: no address was given for ${links.length - ends.length} of the cluster's links; --address takes one address per link, separated by commas`,
      );
    text = document.toString({ flowCollectionPadding: false, lineWidth: 0 });
  }
  if (context.options.isDryRun) {
    const facts = { cluster: token.cluster, configuration: file, isDryRun: true };
    context.answer(facts, `would write ${joinPath(directory, 'key')} and ${file}:\n\n${text}`);
    return undefined;
  }
  withErrorContext('permission', `cannot create ${directory}`, () =>
    mkdirSync(directory, { recursive: true, mode: 0o755 }),
  );
  checkNodeFile(context, file, text);
  writeKey(joinPath(directory, 'key'), token.key);
  // Remove the membership marker of any previous node on this machine: this node is new.
  rmSync(`${file}.member`, { force: true });
  if (token.isEstablished === true) writeFileSync(`${file}.member`, joiningNote, { mode: 0o644 });
  writeFileSync(file, text, { mode: 0o644, flag: 'wx' });
  const { port, multicast } = token;
  const found = isOverCorosync
    ? []
    : await networkPreflight({
        node,
        nodes,
        address: address ?? addressOfInterface(values.interface),
        port,
        multicast,
        isJoining,
      });
  for (const remark of [...preflight(), ...found]) context.remark(`note: ${remark}`);
  return file;
}

/** Prints the join token of this machine's cluster. */
export async function token(context: Context, args: readonly string[]): Promise<void> {
  const { values } = readCommandOptions(withoutInitOptions(context, args, tokenOptions), tokenOptions);
  if (values['single-use'] !== true) {
    if (values.expires !== undefined) throw new UsageError('--expires requires --single-use');
    if (values.port !== undefined) context.remark('warning: --port is ignored without --single-use');
  }
  const file = context.options.config ?? joinPath(values.dir ?? DIRECTORY, 'systole.yaml');
  const { parse } = await import('yaml');
  const notANode = 'this machine is not a cluster node';
  const settings = withErrorContext(
    'notFound',
    notANode,
    () => (parse(readFileSync(file, 'utf8'), skipEmptySections) ?? {}) as NodeFile,
  );
  const key = withErrorContext('notFound', notANode, () =>
    readFileSync(resolve(dirname(file), settings.key ?? 'key'), 'utf8'),
  );
  if (values.revoke === true) {
    if (values['single-use'] === true) throw new UsageError('--revoke cannot be combined with --single-use');
    if (context.options.isDryRun) throw new DryRunStop();
    const revoked = await revokeOffers(file);
    return context.answer(
      { revoked },
      revoked === 0 ? 'no single-use token is open' : `revoked ${counted(revoked, 'token')}`,
    );
  }
  const [link = {}] = settings.links ?? [];
  // Peer addresses are listed in the same order as the node names.
  const at = Math.max(0, settings.nodes?.indexOf(settings.node ?? '') ?? 0);
  const own = (link.peers ?? []).toSpliced(at, 0, ...(link.address === undefined ? [] : [link.address]));
  const written = settings.initial_fencing_grace ?? '';
  const grace = parseDuration(typeof written === 'number' ? `${written}ms` : written);
  const result = writeToken({
    cluster: settings.cluster,
    ...defined({ wireName: settings.wire_name }),
    key: tokenKey(key),
    port: link.port ?? PORT,
    ...(link.multicast === undefined ? { peers: own } : { multicast: link.multicast }),
    ...defined({ nodes: settings.nodes }),
    ...(settings.quorum?.two_node === true ? { isTwoNode: true } : {}),
    ...(settings.messaging === 'corosync' ? { isOverCorosync: true } : {}),
    ...(grace.ok ? { graceMs: grace.value } : {}),
    ...(settings.initial_self_healing === true ? { isSelfHealing: true } : {}),
    ...(isEstablished(file) ? { isEstablished: true } : {}),
    shared: sharedSettingsOf(settings, settings.node ?? shortHostName(), (one) => addressOfInterface(one.interface)),
  });
  if (values['single-use'] !== true) return context.answer({ token: result }, result);
  const host = link.address ?? addressOfInterface(link.interface);
  if (host === undefined) throw new SystoleError('refused', 'a single-use token requires a link with an address');
  const invitation = newInvitation(host, readPort(values.port), readLifetime(values.expires ?? '15m'));
  if (context.options.isDryRun) throw new DryRunStop();
  const { port, expiresAt } = invitation;
  if ((await revokeOffers(file, port)) > 0) context.remark('the previous single-use token is no longer valid');
  await startOffer({ ...invitation, token: result, marker: markerOf(resolve(file), port) });
  context.remark(`valid once, until ${expiresAt}; the new machine must be able to reach TCP port ${port} of ${host}`);
  context.answer({ token: writeInvitation(invitation), expiresAt }, writeInvitation(invitation));
}

/** Whether the cluster has had quorum. A restored node has a note before that. */
const isEstablished = (file: string): boolean =>
  existsSync(`${file}.member`) && readFileSync(`${file}.member`, 'utf8') !== restoredNote;

const lifetimeMaxMs = 24 * 3_600_000;

function readLifetime(text: string): number {
  const ms = durationArgument(text, '--expires');
  if (ms <= 0 || ms > lifetimeMaxMs) throw new UsageError('--expires must be more than 0, and at most 24h');
  return ms;
}

/** The fields of the configuration file that go into a join token. The daemon has already validated the file. */
interface NodeFile extends FileSettings {
  readonly key?: string;
  readonly node?: string;
  readonly initial_fencing_grace?: string | number;
  readonly initial_self_healing?: boolean;
  readonly links?: readonly (FileLink & { readonly multicast?: string; readonly port?: number })[];
  readonly quorum?: { readonly two_node?: boolean | 'auto' };
}
