export { Store } from 'express-session';
