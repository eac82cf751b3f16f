/** The listener can't open one of its ports. `winnow ui` then tries others, or asks for one. */
import { Refusal } from '../../core/error-codes.js';

export class PortRefusal extends Refusal {}
