/** `crm_mon --output-as=html`: the text status as a page that reloads itself. */
import { escapeXml } from '@systole/cib';

export interface PageOptions {
  readonly title: string;
  readonly stylesheet: string | undefined;
  readonly refreshSeconds: number;
  /** Start with the header that a CGI program must print. */
  readonly isCgi: boolean;
}

export function htmlPage(
  lines: readonly string[],
  { title, stylesheet, refreshSeconds, isCgi }: PageOptions,
): readonly string[] {
  const head = [
    '<meta charset="utf-8">',
    `<meta http-equiv="refresh" content="${refreshSeconds}">`,
    `<title>${escapeXml(title)}</title>`,
    ...(stylesheet === undefined ? [] : [`<link rel="stylesheet" href="${escapeXml(stylesheet)}">`]),
  ];
  return [
    ...(isCgi ? ['Content-Type: text/html', ''] : []),
    `<!DOCTYPE html><html><head>${head.join('')}</head><body><pre>`,
    ...lines.map(escapeXml),
    '</pre></body></html>',
  ];
}
