/** The package version. Matches `package.json`. */
export const VERSION = '1.8.0';
