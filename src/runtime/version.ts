/** The package version. Matches `package.json`. */
export const VERSION = '2.0.0';
