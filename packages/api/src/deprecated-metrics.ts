/**
 * Some released metrics break Prometheus's naming rules: times in milliseconds, and gauges that end in `_total`. They are still
 * served by default, beside their replacements.
 */

const deprecatedLine =
  /^(?:# (?:HELP|TYPE) )?(?:systole_\w+_milliseconds|systole_(?:transitions|messaging|host)_total|nodejs_active_\w+_total)[ {].*\n?/gm;

/** `deprecated`: the query parameter of that name. `false` removes the deprecated metrics from the exposition text. */
export const selectMetrics = (text: string, deprecated: string | undefined): string =>
  deprecated === 'false' ? text.replaceAll(deprecatedLine, '') : text;
