/**
 * The fencing grace period that matches a Corosync cluster. Corosync declares a node lost after `token`, and forms the
 * new membership after `consensus`; a node that returns before then is not fenced.
 */
import type { Section } from './corosync-conf.ts';

/** Defaults of Corosync 3 (corosync.conf(5)). */
const defaults = { tokenMs: 3000, coefficientMs: 650, consensusFactor: 1.2 } as const;

export interface CorosyncGrace {
  /** Rounded up to whole seconds. */
  readonly graceMs: number;
  /** An explanation of the value, for the operator. */
  readonly text: string;
}

export function corosyncGrace({ sections }: Section): CorosyncGrace {
  const totem = sections.find(({ name }) => name === 'totem')?.values;
  const setting = (name: string): number | undefined => {
    const text = totem?.get(name) ?? '';
    return /^\d+$/.test(text) ? Number(text) : undefined;
  };
  const nodes = sections.find(({ name }) => name === 'nodelist')?.sections.length ?? 0;
  const coefficientMs = setting('token_coefficient') ?? defaults.coefficientMs;
  const tokenMs = (setting('token') ?? defaults.tokenMs) + Math.max(0, nodes - 2) * coefficientMs;
  const consensusMs = setting('consensus') ?? Math.round(tokenMs * defaults.consensusFactor);
  const seconds = Math.ceil((tokenMs + consensusMs) / 1000);
  return {
    graceMs: 1000 * seconds,
    text: `Corosync tolerates a pause for its token timeout (${tokenMs / 1000} s) plus consensus (${consensusMs / 1000} s), which becomes fencing-grace=${seconds}s at the switch; the wait is skipped if a fence device reports the node as off`,
  };
}
