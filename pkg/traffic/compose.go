package traffic

// LabelCopy begins the names of labels beside LabelCompose. Each holds a path at which a new
// persistent volume gets the image's files.
const LabelCopy = "DCOS_COMPOSE_COPY_"

// LabelImageCheck makes the HEALTHCHECK of an app's image its health check, if it has no other.
// Its value is "on" or "off". Settings such as "interval=5s retries=2" may follow the first.
const LabelImageCheck = "DCOS_IMAGE_HEALTHCHECK"
