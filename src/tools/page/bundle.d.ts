/*
 * `scripts/build-page.js` writes this module, from the sources in `browser/`.
 */

/** The page's script, with its view library. */
export const SCRIPT: string;
/** The page's style sheet. */
export const STYLE: string;
