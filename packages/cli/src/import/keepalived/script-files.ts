/** Inspects the scripts that a configuration names, for ones that would behave differently without keepalived. */
import type { Files } from './preprocess.ts';
import type { Directive } from './syntax.ts';

const scriptKeywords = /^(?:script|misc_path|notify(?:_\w+)?|quorum_(?:up|down))$/;

/** A common way to force a failover is a check that stops keepalived itself. */
const stopsKeepalived =
  /^[^#\n]{0,200}(?:\b(?:p?kill(?:all)?|stop)\b.{0,80}\bkeepalived\b|\bkeepalived(?:\.service)? stop\b)/m;

/** Enough for any script; the rest of a larger file is not searched. */
const charactersMax = 65_536;

export function inspectScripts(block: Directive, files: Files): void {
  for (const directive of block.children.filter(({ isUsed }) => isUsed)) {
    inspectScripts(directive, files);
    const {
      keyword,
      args: [command = ''],
      report,
    } = directive;
    if (!scriptKeywords.test(keyword)) continue;
    const [program = ''] = command.trim().split(/\s/);
    const isPath = /^\/[\w./+-]+$/.test(program);
    const exists = isPath && files.glob(program).length > 0;
    if (isPath && !exists && keyword === 'script') {
      report.add(
        'known',
        directive,
        `${program} does not exist on this machine; keepalived ignores a missing script, but Systole treats it as a failed check`,
      );
    }
    if (stopsKeepalived.test(`${command}\n${exists ? contentOf(program, directive, files) : ''}`)) {
      report.add(
        'lost',
        directive,
        `${program} stops keepalived to force a failover, which will have no effect; use a vrrp_script without a weight that exits with status 1 instead`,
      );
    }
  }
}

function contentOf(program: string, directive: Directive, files: Files): string {
  try {
    const text = files.read(program).slice(0, charactersMax);
    return text.includes('\0') ? '' : text;
  } catch (error) {
    directive.report.add('known', directive, `the script was not inspected: ${(error as Error).message}`);
    return '';
  }
}
