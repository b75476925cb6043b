/** Reads and edits the text of `pg_hba.conf` for `postgresql setup`. */

/** Ends each line that setup adds. */
const marker = '# added by systole postgresql setup';

interface Rule {
  /** The index of its first line. */
  readonly index: number;
  readonly line: string;
  readonly type: string;
  readonly databases: readonly string[];
  readonly users: readonly string[];
  /** A separate netmask is converted to a prefix length. */
  readonly address: string;
  readonly method: string;
}

/** An included file counts as a rule that admits anyone, because its contents are unknown. */
function rulesIn(text: string): readonly Rule[] {
  const lines = text.split('\n');
  return lines.flatMap((line, index): readonly Rule[] => {
    if (/\\\r?$/.test(lines[index - 1] ?? '')) return [];
    const length = lines.slice(index).findIndex((one) => !/\\\r?$/.test(one)) + 1;
    const whole = lines
      .slice(index, index + length)
      .join('\n')
      .replaceAll(/\\\r?\n/g, '');
    const code = /^(?:"[^"]*"|[^#])*/.exec(whole)?.[0] ?? '';
    const fields = code.replaceAll(/,\s+/g, ',').match(/(?:"[^"]*"|\S)+/g) ?? [];
    const [type = 'local', databases = '', users = '', address = '', ...rest] = fields;
    if (type.startsWith('include'))
      return [{ index, line, type, databases: ['all'], users: ['all'], address: 'all', method: 'unknown' }];
    if (type === 'local') return [];
    const hasMask = /^[\d.]+$|:/.test(rest[0] ?? '');
    const method = rest[hasMask ? 1 : 0] ?? '';
    const network = hasMask ? `${address}/${prefixLength(rest[0] ?? '')}` : address;
    return [{ index, line, type, databases: databases.split(','), users: users.split(','), address: network, method }];
  });
}

const prefixLength = (mask: string): number =>
  mask
    .split(/[.:]/)
    .map((part) => Number.parseInt(part || '0', mask.includes(':') ? 16 : 10).toString(2))
    .join('')
    .replaceAll('0', '').length;

const isLoopback = ({ address }: Rule): boolean =>
  /^(?:127\.[\d.]+(?:\/(?:[89]|[1-3]\d))?|::1(?:\/128)?|localhost|samehost)$/.test(address);

/** The rules for connections from other machines. */
const networkRules = (text: string): readonly Rule[] => rulesIn(text).filter((rule) => !isLoopback(rule));

const isOwn = ({ line }: Rule): boolean => line.trimEnd().endsWith(marker);

const admits = ({ method }: Rule): boolean => method !== 'reject';

const rejectsEveryone = ({ databases, users, address, method }: Rule): boolean =>
  method === 'reject' && databases.includes('all') && users.includes('all') && /^all$|\/0$/.test(address);

/** Whether the operator has decided nothing about other machines or about TLS, as in the package's file. */
const isLocalOnly = (text: string): boolean => rulesIn(text).every((rule) => isLoopback(rule) && rule.type === 'host');

/** Whether there are rules about TLS, and none admits another machine without it. */
const requiresTls = (text: string): boolean =>
  rulesIn(text).some(({ type }) => type === 'hostssl' || type === 'hostnossl') &&
  !networkRules(text).some((rule) => admits(rule) && (rule.type === 'host' || rule.type === 'hostnossl'));

const replicationRules = (text: string, user: string): readonly Rule[] =>
  networkRules(text).filter(
    (rule) => admits(rule) && rule.databases.includes('replication') && rule.users.includes(user),
  );

const isEveryNode = ({ address }: Rule): boolean => address === 'all' || address === 'samenet';

/** A name that begins with a dot matches a whole domain. */
const isSingleHost = ({ address }: Rule): boolean => /^[\d.]+\/32$|\/128$|^[^./][^/]*$/.test(address);

/** The nodes swap roles and share their rules, so a rule for the present standby alone is not enough. */
function admitsBothNodes(rules: readonly Rule[], includesSelf: AccessRequest['includesSelf']): boolean {
  const own = rules.filter(({ address }) => includesSelf(address));
  const hasOtherHost = rules.some((rule) => isSingleHost(rule) && !own.includes(rule));
  return rules.some(isEveryNode) || own.some((rule) => !isSingleHost(rule) || hasOtherHost);
}

export interface AccessRequest {
  /** Whether a rule's network or host name matches this node. */
  readonly includesSelf: (address: string) => boolean;
  /** The replication user. Undefined if replication already works, because a new rule could override the one that it uses. */
  readonly user: string | undefined;
  /** The networks of the clients. Undefined means directly connected ones, if the file has no decision about them. */
  readonly networks: readonly string[] | undefined;
  /** The rules for clients do not admit this user. */
  readonly superuser: string;
  /** Otherwise the rules require TLS only if the file already does. */
  readonly isTlsRequired: boolean;
}

const clientRules = (type: string, network: string, superuser: string): readonly string[] => [
  `${type} all ${superuser} ${network} reject ${marker}`,
  `${type} all all ${network} scram-sha-256 ${marker}`,
];

/** The lines that the file needs for replication, and for the clients. */
export function missingRules(text: string, request: AccessRequest): readonly string[] {
  const { user, networks, includesSelf, superuser, isTlsRequired } = request;
  const type = isTlsRequired || requiresTls(text) ? 'hostssl' : 'host';
  const existing = (user === undefined ? [] : replicationRules(text, user)).filter(
    (rule) => !isTlsRequired || rule.type !== 'hostnossl',
  );
  const hasReplication = user === undefined || admitsBothNodes(existing, includesSelf);
  const replicationType = existing.length > 0 && existing.every((rule) => rule.type === 'hostssl') ? 'hostssl' : type;
  const clients = networks ?? (isLocalOnly(text) ? ['samenet'] : []);
  const admitted = admittedNetworks(text);
  return [
    // pg_rewind connects to the database postgres.
    ...(hasReplication ? [] : [`${replicationType} replication,postgres ${user} samenet scram-sha-256 ${marker}`]),
    ...clients.flatMap((network) => (admitted.includes(network) ? [] : clientRules(type, network, superuser))),
  ].filter((line) => !text.split('\n').includes(line));
}

const isOwnClientRule = (rule: Rule): boolean =>
  isOwn(rule) && admits(rule) && rule.databases.includes('all') && rule.users.includes('all');

/** The networks whose clients the setup has admitted. */
export const admittedNetworks = (text: string): readonly string[] =>
  rulesIn(text).flatMap((rule) => (isOwnClientRule(rule) ? rule.address : []));

/** Whether the operator has written rules for other machines. */
export const hasOwnRules = (text: string): boolean => networkRules(text).some((rule) => !isOwn(rule));

/** Makes the rules that the setup has added require TLS, and exclude the superuser. The operator's rules stay as they are. */
export function withTlsOnly(text: string, superuser: string): string {
  const lines = text.split('\n');
  const own = new Map(rulesIn(text).flatMap((rule) => (isOwn(rule) ? [[rule.index, rule] as const] : [])));
  const secured = lines.map((line, index) => (own.has(index) ? line.replace(/^host(?=\s)/, 'hostssl') : line));
  return secured
    .flatMap((line, index) => {
      const rule = own.get(index);
      if (rule === undefined || !isOwnClientRule(rule)) return line;
      const [rejection = ''] = clientRules('hostssl', rule.address, superuser);
      return secured.slice(0, index).includes(rejection) ? line : [rejection, line];
    })
    .join('\n');
}

/** The rules with which the standby could log in without SCRAM, so that it could not authenticate the primary. */
export const rulesWithoutScram = (text: string, user: string): readonly string[] =>
  networkRules(text).flatMap((rule) => {
    const { type, databases, users, method, line } = rule;
    const applies =
      type !== 'hostnossl' && databases.includes('replication') && [user, 'all'].some((name) => users.includes(name));
    return applies && admits(rule) && !['scram-sha-256', 'md5'].includes(method)
      ? line.trim().replaceAll(/\s+/g, ' ')
      : [];
  });

/**
 * The replication rule concerns only its own user. It comes first, or right after the operator's rules for that user's replication.
 * The operator's rules precede those for clients.
 */
export function withRules(text: string, rules: readonly string[]): string {
  return rules.reduce((before, rule) => {
    const lines = before.replace(/\n$/, '').split('\n');
    if (lines.includes(rule)) return before;
    const [, user] = /^\S+ replication,\S+ (\S+)/.exec(rule) ?? [];
    const next =
      user === undefined
        ? networkRules(before).find((one) => one.type === 'host' && rejectsEveryone(one))
        : rulesIn(before).find(({ index }) => replicationRules(before, user).every((one) => one.index < index));
    return `${lines.toSpliced(next?.index ?? lines.length, 0, rule).join('\n')}\n`;
  }, text);
}

export const withoutRules = (text: string, rules: readonly string[]): string =>
  text
    .split('\n')
    .filter((line) => !rules.includes(line))
    .join('\n');

/** The file for a new standby, which must serve the primary's clients after a failover. Its own decisions are kept. */
export function standbyRules(own: string, primary: string, request: Omit<AccessRequest, 'networks'>): string {
  if (isLocalOnly(own)) return primary;
  const added = rulesIn(primary).flatMap((rule) => (isOwn(rule) ? rule.line : []));
  const shared = withRules(own, requiresTls(own) ? added.map((line) => line.replace(/^host /, 'hostssl ')) : added);
  return withRules(shared, missingRules(shared, { ...request, networks: [] }));
}

/** Whether any rule could admit a client on another machine. */
export function admitsClients(text: string, user: string): boolean {
  const rules = networkRules(text);
  const end = rules.findIndex((rule) => rule.type === 'host' && rule.address === 'all' && rejectsEveryone(rule));
  return rules
    .slice(0, end === -1 ? undefined : end)
    .some(
      (rule) =>
        admits(rule) &&
        rule.databases.some((name) => name !== 'replication') &&
        rule.users.some((name) => name !== user),
    );
}

/** The rules that admit other machines without a password. */
export const trustingRules = (text: string): readonly string[] =>
  networkRules(text).flatMap(({ method, line }) => (method === 'trust' ? line.trim().replaceAll(/\s+/g, ' ') : []));

/** What `networkAccess` gives for a new standby, once it has the rules that the setup has added to the primary's file. */
export function standbyAccess(own: string, primary: string): string {
  return networkAccess(
    standbyRules(own, primary, { includesSelf: () => false, user: undefined, superuser: '', isTlsRequired: false }),
  );
}

/** The rules in a form in which two files can be compared. */
export const networkAccess = (text: string): string =>
  JSON.stringify(networkRules(text).map(({ index: _index, line: _line, ...rule }) => rule));
