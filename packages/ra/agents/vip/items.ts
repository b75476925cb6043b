/** Applies the additional addresses, routes and rules of a floating IP address. One `ip` adds all the addresses. */
import { Failure, type Operation } from './operation.ts';
import { type Address, itemsOf, type RoutingEntry, type Settings, wordsOf } from './settings.ts';
import { linesOf, writeLines } from './state.ts';

/** keepalived marks its routes with this protocol, and the kernel keeps two IPv4 routes that differ only in that. */
const keepalivedProtocol = '18';

/** The arguments of `ip address replace`. */
export const addressOptions = (
  { preferredLifetime }: Settings,
  { text, prefix, device, label, isIpv6 }: Address,
  defaultDevice: string,
  detectsDuplicates = false,
): readonly string[] => [
  `${text}/${prefix}`,
  'dev',
  device || defaultDevice,
  'preferred_lft',
  preferredLifetime,
  ...(isIpv6 && !detectsDuplicates ? ['nodad'] : []),
  ...(label === '' ? [] : ['label', label]),
];

/** Makes the kernel match the parameters, without touching the items that stay. */
export async function applyItems(op: Operation, device: string, isRepair: boolean): Promise<void> {
  const items = new Set(itemsOf(op.settings, device));
  const obsolete = linesOf(op.files.applied).filter((item) => !items.has(item));
  if (obsolete.length > 0) {
    const { code, error } = await op.run([`${op.machine.packages}/ra/agents/vip/vip`, 'remove-items'], {
      stdin: obsolete.join('\n'),
    });
    if (code !== 0) throw new Failure(error.replace(/^ocf-exit-reason:/u, ''));
  }
  recordItems(op, device);
  await addAddresses(op, device);
  await addRouting(op, isRepair);
}

export function recordItems({ call, files, settings }: Operation, device: string): void {
  if (!writeLines(files.applied, itemsOf(settings, device)))
    call.log(`cannot write ${files.applied}; a reload will not remove obsolete items`);
}

export async function addAddresses(op: Operation, device: string): Promise<void> {
  const { settings } = op;
  const batch = settings.additional.map(
    (one) => `address replace ${addressOptions(settings, one, device).join(' ')}\n`,
  );
  if (batch.length === 0) return;
  const { code, error } = await op.run(['ip', '-batch', '-'], { stdin: batch.join('') });
  if (code !== 0) throw new Failure(`could not add the additional addresses: ${error}`);
}

/** Adds the missing routes and rules. A refusal is recorded for the monitor, because the addresses are useful without them. */
export async function addRouting(op: Operation, isRepair: boolean): Promise<void> {
  const refusals: string[] = [];
  for (const entry of op.settings.routing) {
    const error = await (entry.kind === 'route' ? addRoute : addRule)(op, entry, isRepair);
    if (error !== undefined && !error.includes('File exists')) refusals.push(refusalOf(entry) + error);
  }
  if (!writeLines(op.files.refused, refusals)) for (const refusal of refusals) op.call.log(refusal);
}

const refusalOf = ({ kind, text }: RoutingEntry): string => `could not add the ${kind} "${text}": `;

/** `prepend` never replaces one of the host's own routes. */
async function addRoute(op: Operation, { text }: RoutingEntry, isRepair: boolean): Promise<string | undefined> {
  const { code, error } = await op.run(['ip', 'route', 'prepend', ...wordsOf(text)]);
  if (code !== 0) return error;
  if (isRepair && !/(?:^| )proto/u.test(text))
    await op.run(['ip', 'route', 'delete', 'proto', keepalivedProtocol, ...wordsOf(text)]);
  return undefined;
}

/** The kernel accepts the same rule twice unless it has a priority, and `ip rule` does not derive the family from the addresses. */
async function addRule(op: Operation, entry: RoutingEntry, isRepair: boolean): Promise<string | undefined> {
  const rule = (verb: string): ReturnType<Operation['run']> =>
    op.run(['ip', /:.*:/u.test(entry.text) ? '-6' : '-4', 'rule', verb, ...wordsOf(entry.text)]);
  const existing = await rule('show');
  if (existing.code === 0 && existing.output !== '') return undefined;
  if (existing.code !== 0) {
    // `ip` cannot search for this rule, so the result of the start still applies.
    const refusal = refusalOf(entry);
    if (isRepair)
      return linesOf(op.files.refused)
        .find((line) => line.startsWith(refusal))
        ?.slice(refusal.length);
    await rule('del');
  }
  const { code, error } = await rule('add');
  return code === 0 ? undefined : error;
}
