/** `systole cib import`: imports a configuration from a file or a past transition. */
import { existsSync } from 'node:fs';
import { type Cib, withoutFacts } from '@systole/cib';
import { commit, liveCib, wantedOfFile } from '../../shell/change.ts';
import { readCibXml } from '../../shell/cib-xml.ts';
import type { Context } from '../../shell/context.ts';
import { type StoredDecision, isStoredInput, readStoredDecision } from '../../shell/stored-decision.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { readFileOrInput } from '../../shell/compressed-file.ts';
import type { After } from './adopt.ts';
import { agreeToConnections } from './imported-connections.ts';
import { decidedFrom, namesTransition } from '../history/policy-inputs.ts';
import { saveShadow } from '../history/transition.ts';
import { importOptions } from '../../options/configure.ts';
import { extractOptions } from '../../shell/command-options.ts';
import { ignoredText, replacementOf } from '@systole/language/draft/agent-state';
import { withDataRecords } from '@systole/language/draft/data-records';
import { keptText, withProtections } from '@systole/language/draft/protections';
import { needPrune, omittedServices } from '@systole/language/draft/prune';
import { fromConfiguration, toConfiguration } from '@systole/language/model/items';

/**
 * Given a CIB in Pacemaker XML, replaces the live configuration but keeps the cluster's own status and nodes. Given a
 * policy engine input, or a CIB and a name, creates a shadow copy, as crmsh does.
 */
export async function importCopy(context: Context, args: readonly string[]): Promise<number | void> {
  const { values, positionals } = extractOptions(args, importOptions);
  const mayPrune = values.prune === true;
  if (values.adopt === true) return await importAdopted(context, positionals, mayPrune);
  const [file = '-', name] = positionals;
  if (namesTransition(file) && !existsSync(file)) {
    await importDecision(context, await decidedFrom(context, file), name);
    return;
  }
  const text = readFileOrInput(context.terminal, file);
  if (isStoredInput(text)) {
    await importDecision(context, await readStoredDecision(text, file, Date.now()), name);
    return;
  }
  const cib = readXml(context, file, text);
  if (name === undefined) await takeOver(context, file, cib, mayPrune);
  else await saveShadow(context, name, cib);
}

async function importAdopted(context: Context, [file, more]: readonly string[], mayPrune: boolean): Promise<number> {
  if (file === undefined)
    throw new UsageError('cib import --adopt: missing argument FILE (the output of cibadmin --query)');
  if (more !== undefined)
    throw new UsageError(`cib import --adopt: unexpected argument "${more}"; it cannot create a shadow copy`);
  const cib = readXml(context, file, readFileOrInput(context.terminal, file));
  const after = await configurationAfter(context, cib, { isAdopted: true, mayPrune });
  if (after === undefined) return exitStatus.failed;
  return await (await import('./adopt.ts')).adopt(context, file, cib, after);
}

async function importDecision(
  context: Context,
  { cib, origin }: StoredDecision,
  name: string | undefined,
): Promise<void> {
  await saveShadow(context, name ?? `transition-${origin?.number ?? 'imported'}`, cib);
}

export function readXml(context: Context, file: string, text: string): Cib {
  const { cib, notes } = readCibXml(text, file);
  for (const { line, kind, element, message } of notes)
    context.remark(`${file}:${line}: ${kind}: ${element}: ${message}`);
  return cib;
}

/** The resources keep the file's handling of failures, so the live resource defaults are not among the protections. */
export async function withLiveProtections(context: Context, cib: Cib): Promise<Cib> {
  const live = fromConfiguration({ ...(await context.client.cib()).configuration, resourceDefaults: [] });
  const { items, kept } = withProtections(live, fromConfiguration(cib.configuration));
  if (kept.length === 0) return cib;
  context.remark(keptText(kept));
  return { ...cib, configuration: toConfiguration(items, cib.configuration) };
}

async function takeOver(context: Context, file: string, cib: Cib, mayPrune: boolean): Promise<void> {
  const after = await configurationAfter(context, await withLiveProtections(context, cib), { mayPrune });
  if (after === undefined) return;
  if (cib.status.nodes.length > 0) await (await import('./adopt.ts')).warnOfLoss(context, file, cib, after);
  await commit(context, `cib import ${file}`, after.live, after.cib, wantedOfFile(context, after.cib), 'import');
}

interface Replacement {
  /** The CIB comes from the cluster manager that runs the agents, so its state is the newer one. */
  readonly isAdopted?: boolean;
  /** The services that it omits may be removed. */
  readonly mayPrune: boolean;
}

/** Builds the CIB that the import would produce. Returns undefined if the user declines the confirmation. */
export async function configurationAfter(
  context: Context,
  cib: Cib,
  { isAdopted = false, mayPrune }: Replacement,
): Promise<After | undefined> {
  const configuration = withoutFacts(cib.configuration); // a saved policy engine input also contains runtime facts
  const live = await liveCib(context);
  const known = new Set(configuration.nodes.map((node) => node.name));
  const nodes = [...configuration.nodes, ...live.configuration.nodes.filter((node) => !known.has(node.name))];
  const whole = { ...configuration, nodes };
  const merged = isAdopted ? undefined : replacementOf(live.configuration, whole);
  for (const what of merged?.ignored ?? []) context.remark(ignoredText(what));
  const after: Cib = { ...live, configuration: merged?.configuration ?? withDataRecords(live.configuration, whole) };
  const omitted = omittedServices(live.configuration, after.configuration);
  needPrune(omitted, mayPrune || context.options.isDryRun, 'To see what would change, use --dry-run');
  return (await agreeToConnections(context, live.configuration, after.configuration))
    ? { live, cib: after }
    : undefined;
}
