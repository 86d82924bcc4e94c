package traffic

// LabelCopy begins the names of labels beside LabelCompose. Each holds a path at which a new
// persistent volume gets the image's files.
const LabelCopy = "DCOS_COMPOSE_COPY_"
