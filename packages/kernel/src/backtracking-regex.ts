/**
 * Patterns with lookahead, lookbehind or back-references, for JavaScript's engine. A pattern is accepted only if the number
 * of ways to match it is small, so that backtracking ends quickly.
 */
import { fail, ok, type Result } from './result.ts';

/** The choices that a repetition has in a name of typical length. */
const repetitionChoices = 32;
/** Allows three repetitions, or two and many alternatives. */
const choicesMax = 4 * repetitionChoices ** 3;

const posixClasses: Readonly<Record<string, string>> = {
  alnum: 'A-Za-z0-9',
  alpha: 'A-Za-z',
  blank: ' \\t',
  digit: '0-9',
  lower: 'a-z',
  punct: '!-\\/:-@\\[-`{-~',
  space: '\\s',
  upper: 'A-Z',
  xdigit: '0-9A-Fa-f',
};

/** An escape, a bracket expression, a repetition operator, the start of a group, or one character. */
const token = /\\.|\[(?:\\.|[^\]\\])*\]|(?:[*+?]|\{\d+(?:,\d*)?\})\??|\((?:\?(?:<?[=!]|:))?|./gs;

export function compileBacktracking(pattern: string, hasDigitEscapes: boolean): Result<RegExp, string> {
  const source = pattern
    .replaceAll(/\[:([a-z]+):\]/g, (whole, name: string) => posixClasses[name] ?? whole)
    // In POSIX, an escaped letter without a special meaning is that letter.
    .replaceAll(/\\(.)/gs, (whole, next: string) =>
      !hasDigitEscapes && /[AC-RT-VX-Zac-rt-vx-z]/.test(next) ? next : whole,
    );
  if (choicesIn(source) > choicesMax)
    return fail('with lookahead or back-references, it has too many repetitions to be matched in bounded time');
  try {
    return ok(new RegExp(source));
  } catch (error) {
    if (error instanceof SyntaxError) return fail(error.message.split(': ').at(-1)?.toLowerCase() ?? '');
    throw error;
  }
}

interface Group {
  readonly isLookaround: boolean;
  alternatives: number;
  /** Whether the group can match in several ways. The engine never backtracks into a lookaround. */
  hasChoice: boolean;
}

/** An upper estimate of the ways to match. Infinite if a group that has a choice is repeated. */
function choicesIn(source: string): number {
  const open: Group[] = [];
  let group: Group = { isLookaround: false, alternatives: 1, hasChoice: false };
  let choices = 1;
  let operandHasChoice = false;
  for (const [word] of source.matchAll(token)) {
    const isRepetition = /^(?:[*+]|\{\d)/.test(word);
    if (isRepetition && operandHasChoice) return Infinity;
    operandHasChoice = false;
    if (isRepetition || word.startsWith('?')) {
      choices *= isRepetition ? repetitionChoices : 2;
      group.hasChoice = true;
    } else if (word === '|') {
      choices *= (group.alternatives + 1) / group.alternatives;
      group.alternatives += 1;
      group.hasChoice = true;
    } else if (word.startsWith('(')) {
      open.push(group);
      group = { isLookaround: /[=!]/.test(word), alternatives: 1, hasChoice: false };
    } else if (word === ')') {
      operandHasChoice = group.hasChoice && !group.isLookaround;
      group = open.pop() ?? group;
      group.hasChoice ||= operandHasChoice;
    }
  }
  return choices;
}
