/** The package version. Matches `package.json`. */
export const VERSION = '1.6.0';
