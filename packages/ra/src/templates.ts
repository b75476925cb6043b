/**
 * Fills in the agent templates in `templates/`, for `systole ra new` and the manual. A template can contain `@NAME@`,
 * `#include FILE`, and lines between `#if promotable` and `#end`.
 */
export interface NewAgent {
  readonly name: string;
  readonly template: 'shell' | 'python' | 'lsb';
  readonly isPromotable: boolean;
}

export const renderAgent = ({ name, template, isPromotable }: NewAgent, read: (file: string) => string): string =>
  read(template)
    .replaceAll(/^#include (\w+)\n/gm, (_, file: string) => read(file))
    .replaceAll(/^#if promotable\n(.*?)^#end\n/gms, (_, lines: string) => (isPromotable ? lines : ''))
    .replaceAll('@NAME@', name);
