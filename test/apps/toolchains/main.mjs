import { share } from './service.js';

void share().then((results) => console.log(results.join(' ')));
