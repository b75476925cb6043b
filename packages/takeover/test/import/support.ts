/** Imports configurations from memory. */
import { matchesGlob } from 'node:path';
import { lint } from '@systole/admission/lint/lint';
import { expect } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { parseRules } from '../../../ra/agents/ipvs/checker/rules.ts';
import { importKeepalived, type KeepalivedImport } from '../../src/import/keepalived/import-keepalived.ts';
import type { ImportResult } from '../../src/import/report.ts';

/** Imports `NODE.conf` for each entry of `nodes`, and checks that the result is valid. `others` are further files. */
export function imported(
  nodes: Readonly<Record<string, string>>,
  others: Readonly<Record<string, string>> = {},
): KeepalivedImport {
  const texts = {
    ...Object.fromEntries(Object.entries(nodes).map(([node, text]) => [`${node}.conf`, text])),
    ...others,
  };
  const files = {
    read: (path: string) => texts[path] ?? '',
    glob: (pattern: string) => Object.keys(texts).filter((path) => matchesGlob(path, pattern)),
  };
  return verified(importKeepalived(Object.keys(nodes).map((node) => ({ node, path: `${node}.conf`, files }))));
}

export function verified<T extends ImportResult>(result: T): T {
  expect(lint(configured(result.configuration), 0)).toEqual([]);
  return result;
}

/** The lines of the ruleset, which the agent's own parser must accept. */
export function rulesOf({ configuration }: ImportResult): readonly string[] {
  const text = (/rules="((?:\\.|[^"\\])*)"/.exec(configuration)?.[1] ?? '').replaceAll(/\\(.)/g, '$1');
  parseRules(text);
  return text.trim().split(/\n\s*/);
}

export const reportOf = ({ findings }: ImportResult): string =>
  findings.map(({ file, line, head, text }) => `${file}:${line}: ${head}: ${text}`).join('\n');

/** An instance whose settings start on line 5. */
export const instance = (settings = '', name = 'web', routerId = 7): string =>
  `vrrp_instance ${name} {\ninterface eth0\nvirtual_router_id ${routerId}\nvirtual_ipaddress { 10.0.0.${routerId} }\n${settings}\n}\n`;
