/**
 * The entry point of the console (docs/guides/console.md), a page that uses the service only through `winnow/client`.
 */
import './parts/base.css';
import { render } from 'preact';
import { App } from './shell/app.js';

render(<App />, document.body);
