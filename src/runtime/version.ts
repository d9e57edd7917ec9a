/** The package version. Matches `package.json`. */
export const VERSION = '0.5.0';
