import { Refusal } from '../core/error-codes.js';

/** The listener can't open one of its ports. Others may do. */
export class PortRefusal extends Refusal {}
