import { render } from 'preact';
import { App, StatusApp } from './app.tsx';
import { showDirectionControls } from './visible-text.ts';
// oxlint-disable-next-line import/no-unassigned-import -- Vite collects the styles from here
import './styles/all.css';

showDirectionControls();
const root = document.getElementById('app')!;
render(root.dataset['mode'] === 'status' ? <StatusApp /> : <App />, root);
