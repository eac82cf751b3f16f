/** Thrown if the Kafka proxy can't listen on one of its ports. `winnow ui` then tries others, or asks for a port. */
import { Refusal } from '../../core/error-codes.js';

export class PortRefusal extends Refusal {}
