/**
 * The result of a hot standby's `standby-check` beside a running instance, which a rolling restart waits for before it stops that
 * instance. A node publishes results only once the check has passed there, because some checks cannot pass while the service runs.
 */
import { nodeFacts } from '../configuration/node-facts.ts';
import { pendingOperations, withoutOperations } from '../configuration/pending-operations.ts';
import type { Configuration } from '../model/configuration.ts';
import { resourcesWithin } from '../model/resources.ts';
import { contentDigest } from './digest.ts';

/** Followed by the id of the clone. */
export const restartCheckPrefix = nodeFacts.restartCheck.name;

/** Identifies the changes that a check has followed, so that no earlier result is mistaken for a current one. */
export interface CheckedChange {
  /** A digest of everything that can make an instance outdated. */
  readonly definitions: string;
  /** A digest of each restart request. */
  readonly requests: readonly string[];
}

export interface RestartCheck extends CheckedChange {
  readonly failure?: string;
}

const changes = new WeakMap<Configuration, CheckedChange>();

export function changeToCheck(configuration: Configuration): CheckedChange {
  const known = changes.get(configuration);
  if (known !== undefined) return known;
  const operations = pendingOperations(configuration);
  const { resources, resourceDefaults } = withoutOperations(configuration, operations);
  const requests = new Set(operations.flatMap(({ kind, ids }) => (kind === 'restart' ? ids : [])));
  const change = {
    definitions: contentDigest([
      resources.filter(({ kind }) => kind === 'clone' || kind === 'template'),
      resourceDefaults,
    ]),
    requests: configuration.resources
      .filter(({ kind }) => kind === 'clone')
      .flatMap(resourcesWithin)
      .flatMap(({ meta }) => meta.filter(({ id = '' }) => requests.has(id)).map((set) => contentDigest(set))),
  };
  changes.set(configuration, change);
  return change;
}

/** The end of a restart does not call for another check. */
export function isCurrentCheck(check: CheckedChange, configuration: Configuration): boolean {
  const { definitions, requests } = changeToCheck(configuration);
  return check.definitions === definitions && requests.every((one) => check.requests.includes(one));
}

/** A value that no daemon wrote is ignored. */
export function parseRestartCheck(value: string | undefined): RestartCheck | undefined {
  if (value?.startsWith('{') !== true) return undefined;
  try {
    const check = JSON.parse(value) as RestartCheck;
    return Array.isArray(check.requests) ? check : undefined;
  } catch {
    return undefined;
  }
}
