/** Inspects the scripts that a configuration names, for ones that would behave differently without keepalived. */
import type { Files } from './preprocess.ts';
import type { Directive } from './syntax.ts';

const scriptKeywords = /^(?:script|misc_path|notify(?:_\w+)?|quorum_(?:up|down))$/;

/** A common way to force a failover is a check that stops keepalived itself. */
const stopsKeepalived =
  /^[^#\n]{0,200}(?:\b(?:p?kill(?:all)?|stop)\b.{0,80}\bkeepalived\b|\bkeepalived(?:\.service)? stop\b)/m;

/** A command that does nothing but test whether keepalived is running. */
export const asksForKeepalived =
  /^(?:\S*\/)?(?:(?:pgrep|pidof|(?:killall|pkill)(?=.* -0 )|systemctl(?: -\S+)* (?:is-active|status))(?: -\S+)* (?:\S*\/)?keepalived(?:\.service)?(?: -\S+)*|service keepalived status)\s*$/;

/** A script that tests it among other things. */
const looksForKeepalived =
  /^[^#\n]{0,200}(?:\b(?:pgrep|pidof|ps|is-active|status|p?kill(?:all)? -0)\b.{0,80}(?<![\w.-])keepalived(?![\w/-]|\.(?:conf|log))|\bkeepalived(?:\.pid\b| status\b))/m;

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
    if (asksForKeepalived.test(command) && keyword === 'script') continue;
    const text = `${command}\n${exists ? contentOf(program, directive, files) : ''}`;
    if ((keyword === 'script' || keyword === 'misc_path') && looksForKeepalived.test(text)) {
      report.add(
        'lost',
        directive,
        `${program} tests whether keepalived is running, so it may fail on all nodes after the takeover; remove that test`,
      );
    }
    if (stopsKeepalived.test(text)) {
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
