/** Sanitizes terminal output: escapes all control sequences except the shell's own colours. */
import { printableLines } from '@systole/kernel';

/** Matches the colour sequences that `styleText` emits. */
// oxlint-disable-next-line no-control-regex -- the pattern must match ESC
const style = /(\u001b\[\d+m)/;

/** Applies `clean` to the text between colour sequences. */
export const betweenStyles = (text: string, clean: (part: string) => string): string =>
  text
    .split(style)
    .map((part, index) => (index % 2 === 1 ? part : clean(part)))
    .join('');

export const forTerminal = (text: string, isStyled = false): string =>
  isStyled ? betweenStyles(text, printableLines) : printableLines(text);
